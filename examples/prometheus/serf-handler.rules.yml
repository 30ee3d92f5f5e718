# Alerts for serf-handler. In prometheus.yml:
#   rule_files: [/etc/prometheus/serf-handler.rules.yml]
# Each node reports the problems that serf-handler status shows. Identical reports form one alert.
groups:
  - name: serf-handler
    rules:
      - alert: SerfProblem
        expr: max by (severity, kind, problem) (serf_handler_problem{severity="critical"}) == 1
        for: 1m
        annotations:
          summary: "{{ $labels.problem }}"
          description: &details |-
            {{ range printf "topk(5, max by (nodes, cause, remedy) (serf_handler_problem_info{severity=%q, problem=%q}))" $labels.severity $labels.problem | query | sortByLabel "nodes" -}}
            {{ with .Labels.nodes }}{{ . }}: {{ end }}{{ with .Labels.cause }}{{ . }}; {{ end }}{{ .Labels.remedy }}
            {{ else }}For the nodes, the cause and a remedy, run: serf-handler status{{ end }}
      - alert: SerfWarning
        expr: max by (severity, kind, problem) (serf_handler_problem{severity="warning"}) == 1
        for: 10m
        annotations:
          summary: "{{ $labels.problem }}"
          description: *details
      - alert: SerfHandlerDown
        expr: time() - serf_handler_snapshot_timestamp_seconds > 300 or up{job="serf-handler"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "serf-handler on {{ $labels.instance }} is down or has stale cluster data"
          description: "If it is running, restart it. Otherwise, find the cause with: systemctl status serf-handler"
