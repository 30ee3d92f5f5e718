# Written by serf-handler init or join, which overwrite any changes.
# Settings in /etc/serf-handler/serf-handler.yml take precedence.
conf_dir: /var/lib/serf-handler
api.socket: /run/serf-handler/api.sock
rpc.auth_file: /etc/serf-handler/rpc.key
keyring_file: /etc/serf-handler/keyring.json
peer.listen: 0.0.0.0:7947
config.trusted: ['ci:CjlsQPAHNJqSKTw4Jbdt9gJWhS-AYrE36KON_pYGeV4', 'ops:ocb3E0uuidBwxHOeqD0xyKRUAqmUEdDhvBnosRlLkag']
config.fleet: '3f19b32f5855b7f5'
