all:
  vars:
    # ./package deb prints this path. To use your apt repository instead, set serf_handler_repository.
    serf_handler_package: ../../serf-handler_VERSION_amd64.deb
    serf_products: [shop]
    serf_handler_settings:
      dns.listen: 127.0.0.1:8600
      api.listen: 127.0.0.1:8500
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
