# Written by serf-handler init or join, which overwrite any changes.
# Settings in /etc/serf-handler/serf-handler.yml take precedence.
conf_dir: /var/lib/serf-handler
api.socket: /run/serf-handler/api.sock
rpc.auth_file: /etc/serf-handler/rpc.key
keyring_file: /etc/serf-handler/keyring.json
peer.listen: 0.0.0.0:7947
config.trusted: ['ci:Gvzh11sL-13HQsKZGcHZysKEw9R33IqBQGVFV6cTpbQ', 'ops:LGjilvHprumnd3quHTGauDYZlQRXJ1lFU4rbya4JEbQ']
config.fleet: '9ccb051416b96fa8'
