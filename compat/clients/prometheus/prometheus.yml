scrape_configs:
  - job_name: backend
    consul_sd_configs:
      - {server: "127.0.0.1:8500", refresh_interval: 1s}
    relabel_configs:
      - {source_labels: [__meta_consul_service], regex: backend, action: keep}
