# Installs or upgrades serf-handler, and makes all machines of the inventory one cluster:
#
#   ansible-playbook -i inventory.yml playbook.yml
#
# It changes one machine at a time, and continues only when the cluster is healthy again.
# To add a machine, add it to the inventory. When a machine is permanently gone, delete it from the
# inventory, and run "serf-handler remove NODE" on any member.
- name: Install or update Serf and serf-handler
  hosts: all
  become: true
  serial: 1
  any_errors_fatal: true
  roles:
    - serf
