# Written by serf-handler init or join, which overwrite any changes.
docker.socket: '/run/docker.sock'
