# Settings of serf-handler. The service and all commands read this file.
# After a change: systemctl reload serf-handler
# serf-handler init and join keep their settings in serf-handler.yml.d/. This file takes precedence.
# Keep secrets in separate files with owner root, group serf-handler and mode 640.

# The directory for generated files, published configuration and the daemon's state.
conf_dir: /var/lib/serf-handler

# The Serf agent of this machine. Set these only if you configure Serf yourself.
#rpc.addr: 127.0.0.1:7373
#rpc.auth_file: /etc/serf-handler/rpc.key

# The products (namespaces) that this node sees. Default: the tag "products" of its Serf agent.
#products: shop:blog

# Services that this node runs, with health checks.
#services: [{name: web, port: 8080, checks: [{http: "http://127.0.0.1:8080/health"}]}]

# The DNS server: dig @127.0.0.1 -p 8600 web.service.shop.serf
dns.listen: 127.0.0.1:8600
# For containers: docker run --dns 172.17.0.1 --dns YOUR-RESOLVER
#dns.bridge: 172.17.0.1:53

# The peer port, from which other nodes fetch configuration that is too large for gossip.
# init and join enable it. Set these only if you configure Serf yourself.
#peer.listen: 0.0.0.0:7947
#peer.secret_file: /etc/serf-handler/peer.secret

# The HTTP API for Consul clients, Prometheus and the dashboard.
api.listen: 127.0.0.1:8500
# On this socket, the API identifies the calling user, so users cannot change each other's registrations.
api.socket: /run/serf-handler/api.sock
# Users and groups that may register services on the socket when the API requires a token.
#api.allow: [www-data, '%deploy']
services_dir: /etc/serf-handler/services.d
api.kv: on
dns.domain: consul
