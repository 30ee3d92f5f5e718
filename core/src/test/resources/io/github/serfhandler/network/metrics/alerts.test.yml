# Cases for examples/prometheus/serf-handler.rules.yml; run by promtool.
rule_files: [serf-handler.rules.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster
    interval: 1m
    input_series:
      - {series: 'up{job="serf-handler", instance="a"}', values: "1x30"}
      - {series: 'serf_handler_snapshot_timestamp_seconds{instance="a"}', values: "0+60x30"}
      - {series: 'serf_handler_problems{instance="a"}', values: "0x30"}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 30m, exp_samples: [{labels: "{}", value: 0}]}
  - name: a problem of the cluster, one of a node, and a node without serf-handler
    interval: 1m
    input_series:
      - {series: 'up{job="serf-handler", instance="c"}', values: "0x30"}
      - {series: 'serf_handler_snapshot_timestamp_seconds{instance="a"}', values: "0+60x30"}
      - {series: 'serf_handler_problem{instance="a", severity="critical", kind="service", problem="shop/web is down"}', values: "1x30"}
      - {series: 'serf_handler_problem{instance="b", severity="critical", kind="service", problem="shop/web is down"}', values: "1x30"}
      - {series: 'serf_handler_problem{instance="b", severity="warning", kind="config", problem="shop/db was edited", nodes="b"}', values: "1x30"}
      - {series: 'serf_handler_problem_info{instance="b", severity="warning", kind="config", problem="shop/db was edited", nodes="b", cause="it differs", remedy="restore it"}', values: "1x30"}
    alert_rule_test:
      - alertname: SerfWarning
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, kind: config, problem: shop/db was edited}
            exp_annotations:
              summary: shop/db was edited
              description: "b: it differs; restore it\n"
      - alertname: SerfProblem
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, kind: service, problem: shop/web is down}
            exp_annotations:
              summary: shop/web is down
              description: "For the nodes, the cause and a remedy, run: serf-handler status"
      - {alertname: SerfWarning, eval_time: 2m}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SerfProblem"}', value: 1}
          - {labels: '{alertname="SerfWarning"}', value: 1}
          - {labels: '{alertname="SerfHandlerDown"}', value: 1}
