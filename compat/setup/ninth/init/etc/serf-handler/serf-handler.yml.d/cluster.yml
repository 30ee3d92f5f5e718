# Written by serf-handler init or join, which overwrite any changes.
# Settings in /etc/serf-handler/serf-handler.yml take precedence.
conf_dir: /var/lib/serf-handler
api.socket: /run/serf-handler/api.sock
rpc.auth_file: /etc/serf-handler/rpc.key
keyring_file: /etc/serf-handler/keyring.json
peer.listen: 0.0.0.0:7947
