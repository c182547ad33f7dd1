pods:
  - labels: { app.kubernetes.io/name: openbao, component: server, openbao-active: "true" }
    owner: StatefulSet
    is: [member, primary]
  - {
      labels: { app.kubernetes.io/name: openbao, component: server },
      owner: StatefulSet,
      is: [member],
    }
  - {
      labels: { app.kubernetes.io/name: openbao-agent-injector, component: webhook },
      owner: ReplicaSet,
      is: [],
    }
