all:
  vars:
    # From: serf keygen. Encrypt it: ansible-vault encrypt_string --name serf_encrypt_key 'THE KEY'
    serf_encrypt_key: THE KEY
    serf_handler_repository: https://packages.example.org
    serf_tags: {products: shop}
    serf_handler_settings:
      conf_dir: /var/lib/serf-handler
      dns.listen: 127.0.0.1:8600
      api.listen: 127.0.0.1:8500
      api.socket: /run/serf-handler/api.sock
      services: "{{ services | default([]) }}"
  hosts:
    web1:
      ansible_host: 10.0.0.1
      services: ["shop/web:8080"]
    web2:
      ansible_host: 10.0.0.2
      services: ["shop/web:8080"]
    db1:
      ansible_host: 10.0.0.3
      services: ["shop/db:5432"]
