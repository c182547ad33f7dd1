pods:
  - { labels: { app.kubernetes.io/name: grafana }, is: [member] }
  - { labels: { app.kubernetes.io/name: grafana-agent }, is: [] }
