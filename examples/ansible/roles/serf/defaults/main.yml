# The products that the machine belongs to, such as [shop].
serf_products: []

# The address on which Serf listens. Do not use a host name: Debian resolves a machine's own name to 127.0.1.1.
serf_bind: "{{ ansible_host if ansible_host in ansible_facts.all_ipv4_addresses | default([ansible_host]) else ansible_facts.default_ipv4.address | default(ansible_host) }}"

# The apt repository with serf-handler, and its key (serf-handler.asc).
serf_handler_repository: ""

# A package on the machine that runs Ansible, instead of the repository. ./package deb builds it.
serf_handler_package: ""

# The whole file /etc/serf-handler/serf-handler.yml.
serf_handler_settings:
  conf_dir: /var/lib/serf-handler

# The remaining variables are for an existing Serf cluster: docs/how-to/use-an-existing-serf-cluster.md

# The gossip encryption key. If it is set, the role writes /etc/serf/serf.json instead of running init or join.
# Encrypt it: ansible-vault encrypt_string --name serf_encrypt_key 'THE KEY'
serf_encrypt_key: ""

# The Serf tags, which replace serf_products, such as {products: shop}: docs/reference/tags.md
serf_tags: {}

# Five other machines to join. A machine that lists itself would stay alone if it boots before its network.
serf_others: "{{ (groups['all'] | reject('equalto', inventory_hostname) | list)[:5] | map('extract', hostvars) | list }}"
serf_join: "{{ serf_others | selectattr('ansible_host', 'defined') | map(attribute='ansible_host') | list
  + serf_others | rejectattr('ansible_host', 'defined') | map(attribute='inventory_hostname') | list }}"
