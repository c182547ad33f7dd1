pods:
  - labels:
      { app.kubernetes.io/name: dragonfly, app.kubernetes.io/part-of: dragonfly, role: master }
    is: [member, primary]
  - labels:
      { app: sessions, app.kubernetes.io/name: dragonfly, app.kubernetes.io/part-of: dragonfly }
    is: [member]
    name: sessions
resources:
  - { kind: Dragonfly, spec: { replicas: 2, enableReplicationReadinessGate: true }, is: [verified] }
  - { kind: Dragonfly, spec: { replicas: 2 }, is: [] }
