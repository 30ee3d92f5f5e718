# Written by serf-handler init or join, which overwrite any changes.
# Settings in /etc/serf-handler/serf-handler.yml take precedence.
conf_dir: /var/lib/serf-handler
api.socket: /run/serf-handler/api.sock
rpc.auth_file: /etc/serf-handler/rpc.key
keyring_file: /etc/serf-handler/keyring.json
peer.listen: 0.0.0.0:7947
config.trusted: ['ci:alnM663xkjkMPM8k7jVhVc9FBupmsd-YHpGkh0q4PD8', 'ops:fjX47dVip8W3A4HkYC8obW3IticXXH4UVNq9XW6zERM']
config.fleet: '7c4f133b43ea8f23'
