# /etc/serf-handler/serf-handler.yml
services:
  - name: shop/db
    port: 5432
    active_standby: on
    checks:
      - {tcp: "127.0.0.1:5432", interval: 2s}
      - run: [sh, -c, "psql -Atc 'select pg_is_in_recovery()' postgres | grep -qx f"]
        warning: fails
        interval: 2s
  - name: shop/replica
    port: 5432
    checks:
      - run: [sh, -c, "psql -Atc 'select pg_is_in_recovery()' postgres | grep -qx t"]
        warning: fails
        interval: 2s
  - name: shop/cache
    port: 6379
    active_standby: on
    checks:
      - {tcp: "127.0.0.1:6379", interval: 2s}
      - run: [sh, -c, "redis-cli role | grep -qx master"]
        warning: fails
        interval: 2s
