- hosts: localhost
  gather_facts: false
  tasks:
    - tags: register
      block:
        - community.general.consul_agent_service: &service {host: 127.0.0.1, id: web, name: web, service_port: 18080, tags: [v1]}
        - community.general.consul_agent_check:
            {host: 127.0.0.1, id: web-port, name: port, service_id: web, tcp: "127.0.0.1:18080", interval: 2s}
        - name: A second run changes nothing
          community.general.consul_agent_service: *service
          register: second
          failed_when: second is changed
    - tags: read
      debug: {msg: "{{ lookup('community.general.consul_kv', 'config/web/greeting', host='127.0.0.1') }}"}
    - tags: deregister
      community.general.consul_agent_service: {host: 127.0.0.1, id: web, state: absent}
