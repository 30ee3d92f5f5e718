# Installs Serf and serf-handler, or upgrades them:
#
#   ansible-playbook -i inventory.yml playbook.yml
#
# It changes one machine at a time, and continues only when the cluster is healthy again.
- name: Install or update Serf and serf-handler
  hosts: all
  become: true
  serial: 1
  any_errors_fatal: true
  roles:
    - serf
