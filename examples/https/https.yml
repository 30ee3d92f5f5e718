# Generates HAProxy's backends, routes and certificate.
files.render:
  - format: haproxy
    path: /etc/haproxy/https/services.cfg
    protocol: http
    graceful: on
    head: /dev/null
    socket: /run/haproxy-https.sock
    check: [haproxy, -c, -f, /etc/haproxy/haproxy.cfg, -f, /etc/haproxy/https/frontend.cfg, -f, "{}"]
    reload: [systemctl, try-reload-or-restart, haproxy]
  - format: template
    template: /etc/haproxy/https/routes.map.peb
    path: /etc/haproxy/https/routes.map
    reload: [systemctl, try-reload-or-restart, haproxy]
  - format: template
    template: /etc/haproxy/https/sites.pem.peb
    path: /etc/haproxy/https/sites.pem
    mode: "0600"
    # HAProxy would not start with a damaged certificate or the wrong key.
    check: [sh, -c, 'CERTIFICATE=$1 haproxy -c -f /etc/haproxy/https/check-certificate.cfg', sh, "{}"]
    reload: [systemctl, try-reload-or-restart, haproxy]
