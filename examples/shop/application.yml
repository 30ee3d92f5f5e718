# /etc/serf-handler/serf-handler.yml
services:
  - name: shop/web
    port: 8080
    drain_timeout: 5s
    checks: [{http: "http://127.0.0.1:8080/health", interval: 2s}]
  - name: shop/rpc
    port: 50051
    drain_timeout: 5s
    checks: [{grpc: "127.0.0.1:50051", interval: 2s}]
files:
  render:
    - config: shop/app
      path: /etc/shop.env
      reload: [sh, -c, "systemctl reset-failed 'shop@*'; systemctl restart shop@web shop@rpc"]
      timeout: 3m
    - config: shop/release
      path: /opt/shop/releases/release.env
      check: [fetch-release, "http://10.0.0.1:8000", "{}"]
      reload: [sh, -c, "systemctl reset-failed 'shop@*'; systemctl restart shop@web shop@rpc"]
      timeout: 3m
