pods:
  - { labels: { app.kubernetes.io/name: prometheus }, is: [member] }
  - { labels: { app.kubernetes.io/name: prometheus-agent }, is: [] }
