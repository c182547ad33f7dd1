pods:
  - { labels: { app.kubernetes.io/name: alertmanager }, owner: StatefulSet, is: [member] }
  - { labels: { app.kubernetes.io/name: alertmanager }, owner: ReplicaSet, is: [] }
