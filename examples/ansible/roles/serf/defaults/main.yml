# The gossip key of the cluster: serf keygen
serf_encrypt_key: ""

# The address where Serf listens, reachable for the others. Not a name: on Debian, the own one means 127.0.1.1.
serf_bind: "{{ ansible_host if ansible_host in ansible_facts.all_ipv4_addresses | default([ansible_host]) else ansible_facts.default_ipv4.address | default(ansible_host) }}"

# Which products the machine sees: docs/reference/tags.md
serf_tags: {}

# Whom a machine joins: five others. With the own address, one that boots before its network would stay alone.
serf_others: "{{ (groups['all'] | reject('equalto', inventory_hostname) | list)[:5] | map('extract', hostvars) | list }}"
serf_join: "{{ serf_others | selectattr('ansible_host', 'defined') | map(attribute='ansible_host') | list
  + serf_others | rejectattr('ansible_host', 'defined') | map(attribute='inventory_hostname') | list }}"

# The apt repository with serf-handler, and its key (serf-handler.asc).
serf_handler_repository: ""

# A package on the machine that runs Ansible, instead of the repository: serf-handler_0.1.0_all.deb
serf_handler_package: ""

# The whole file /etc/serf-handler/serf-handler.yml.
serf_handler_settings:
  conf_dir: /var/lib/serf-handler
