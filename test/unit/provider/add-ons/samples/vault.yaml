pods:
  - labels: { app.kubernetes.io/name: vault, component: server, vault-active: "true" }
    owner: StatefulSet
    is: [member, primary]
  - {
      labels: { app.kubernetes.io/name: vault, component: server },
      owner: StatefulSet,
      is: [member],
    }
  - {
      labels: { app.kubernetes.io/name: vault-agent-injector, component: webhook },
      owner: ReplicaSet,
      is: [],
    }
