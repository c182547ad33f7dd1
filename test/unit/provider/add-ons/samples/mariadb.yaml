pods:
  - labels: { app.kubernetes.io/name: mariadb, k8s.mariadb.com/role: primary }
    owner: StatefulSet
    is: [member, primary]
  - {
      labels: { app.kubernetes.io/name: mariadb, app.kubernetes.io/instance: shop },
      owner: StatefulSet,
      is: [member],
      name: shop,
    }
resources:
  - { kind: MariaDB, status: { conditions: [{ type: Ready, status: "True" }] }, is: [safe] }
  - {
      kind: MariaDB,
      status:
        { conditions: [{ type: Ready, status: "True" }, { type: GaleraReady, status: "True" }] },
      is: [safe],
    }
  - {
      kind: MariaDB,
      status:
        { conditions: [{ type: Ready, status: "True" }, { type: GaleraReady, status: "False" }] },
      is: [],
    }
  - { kind: MariaDB, status: { conditions: [{ type: Ready, status: "False" }] }, is: [] }
