# A stack's configuration, with every setting. Copy it to Pulumi.<stack>.yaml, keep what you need, and run
#   pulumi stack init <stack>
#   pulumi preview --diff
# In your own project, replace pulumi-talos-upgrade with its name, and pass stackSettings() as the resource's arguments.
config:
  # The versions to upgrade to.
  pulumi-talos-upgrade:talosVersion: "1.14.8"
  pulumi-talos-upgrade:kubernetesVersion: "1.36.8"

  # What to upgrade: k8s, os or both (default).
  # pulumi-talos-upgrade:upgradeType: both

  # Credentials: set one of talosconfigPath, talosconfig and clusterStack.
  pulumi-talos-upgrade:talosconfigPath: talosconfig # relative to the program's directory
  # pulumi-talos-upgrade:talosconfig:
  #   secure: …            # written by `pulumi config set --secret`
  # pulumi-talos-upgrade:clusterStack: organization/provisioning/production
  # Names of that stack's outputs, if they differ from these:
  # pulumi-talos-upgrade:clusterStackOutputs:
  #   talosconfig: talosconfig
  #   kubeconfig: kubeconfig
  #   talosVersion: talosVersion
  #   kubernetesVersion: kubernetesVersion
  # pulumi-talos-upgrade:context: production
  # pulumi-talos-upgrade:kubeconfigPath: kubeconfig # default: the admin kubeconfig from Talos

  # Where the etcd backup is stored; see docs/backups.md. Default: in ~/.local/state, except in CI.
  # pulumi-talos-upgrade:backup:
  #   directory: /mnt/backups
  #   proof: read           # checksum, read or restore
  #   stores:               # default: only the directory
  #     - kind: s3
  #       bucket: talos-backups
  #       region: eu-central-1
  #   storesRequired: 1     # default: all of them
  #   encryption:           # default: the cluster's key, and one in ~/.config
  #     recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
  #   maxAgeSeconds: 1h     # default: only the retry of a failed run reuses a backup
  #   retention:            # default: keep all backups
  #     newest: 10
  #     days: 90
  #     perVersionPair: true

  # The most workers to upgrade at once (default 25%), and their order. Control-plane nodes are always upgraded one at a time.
  # pulumi-talos-upgrade:workers:
  #   parallel: 2
  #   groups: [zone=a, zone=b]
  #   soakSeconds: 600      # monitor the first worker of each group for this long

  # How nodes reboot: default (kexec where available) or powercycle. canaryRebootMode applies to the first node of each role.
  # pulumi-talos-upgrade:rebootMode: default
  # pulumi-talos-upgrade:canaryRebootMode: powercycle

  # Reboot every node once for each new value, and each node that has a staged machine configuration.
  # pulumi-talos-upgrade:rebootRequest: new-kernel-modules
  # pulumi-talos-upgrade:rebootIfStaged: true

  # Return a node that fails to its previous Talos or machine configuration.
  # pulumi-talos-upgrade:rollbackOnFailure: false

  # How nodes are drained. PodDisruptionBudgets are respected unless allow names them with force-drain.
  # pulumi-talos-upgrade:drain:
  #   timeoutSeconds: 300
  #   waitSeconds: 3600     # for storage rebuilds, PDBs that reopen, Jobs and CI runners
  #   interrupt: [CronJob default/report] # running work that is not waited for
  #   barePods: refuse      # pods without a controller: evict or refuse
  #   localData: refuse     # protect every emptyDir, not only known data; evict gives up all
  #   leave: app=cache      # these pods go down with their node
  #   surge: true           # a Deployment's last replica is replaced before its eviction; or false, or a label selector
  #   taintWaitingNodes: true # evicted pods prefer nodes that are already upgraded
  #   kubelets: minor       # or never, always: drain a node before its kubelet changes
  #   pauseSeconds: 0       # after each node, for storage that cannot be checked

  # Pods that may stay unready after an upgrade. All others must recover before the next node.
  # pulumi-talos-upgrade:brokenPods: app=flaky

  # Node resources whose quantity varies on its own. They are not compared after an upgrade.
  # pulumi-talos-upgrade:varyingResources: [example.org/spare-cpu]

  # Your own operators, and when their resources can lose a node; see docs/workloads.md.
  # pulumi-talos-upgrade:addOns:
  #   - name: Store operator
  #     pods: [{ labels: example.org/store }]
  #     resources:
  #       - { apiVersions: [example.org/v1], kind: Store, safe: status.lagging == 0 }

  # Timeouts for each kind of step.
  # pulumi-talos-upgrade:timeouts:
  #   healthSeconds: 300
  #   backupSeconds: 600
  #   kubernetesSeconds: 3600
  #   nodeSeconds: 1800
  #   verifySeconds: 600
  #   recoverySeconds: 600  # for an upgraded node's ready pods and GPUs to recover; default: verifySeconds
  #   runSeconds: 14400     # no new node is started after this; default: no limit

  # When changes to the cluster may start. Default: any time. Previews are always allowed.
  # pulumi-talos-upgrade:maintenanceWindows:
  #   - days: [sat, sun]      # default: every day
  #     start: "22:00"
  #     end: "05:00"          # on the next day
  #     timeZone: Europe/Berlin # default: UTC

  # Do not start a change that is expected to finish after the window closes.
  # pulumi-talos-upgrade:finishInWindow: true

  # Succeed without upgrading outside a window, instead of failing.
  # pulumi-talos-upgrade:onClosedWindow: wait

  # Install new versions only after these stacks have run them for this long; see docs/ci.md.
  # pulumi-talos-upgrade:after:
  #   stacks: [canary]
  #   soak: 7d
  #   allowNewer: false # true: a newer version vouches for one that they never ran

  # Checks that must pass before each node goes down, and commands to run during an upgrade; see docs/health-checks.md.
  # pulumi-talos-upgrade:healthChecks:
  #   - apiVersion: ceph.rook.io/v1
  #     kind: CephCluster
  #     expr: status.ceph.health == "HEALTH_OK"
  #     skipAfterPreHooks: true
  #     guardOnly: false
  # pulumi-talos-upgrade:hooks:
  #   beforeRun:
  #     - command: [./ceph, osd, set, noout]
  #   beforeNode:
  #     - command: [./notify-monitoring]
  #       timeout: 30s
  #   afterNode:
  #     - webhook: https://chat.example.org/hooks/secret
  #       headers: { X-Team: platform }
  #       body: { content: "{{message:2000}}" }
  #   afterRun:
  #     - command: [./ceph, osd, unset, noout]
  # pulumi-talos-upgrade:silences:
  #   - alertmanager: https://alertmanager.example.org
  #     headers: { X-Scope-OrgID: platform } # set credentials with pulumi config set --secret --path
  #     matchers: ['alertname=~"KubeNode.*"']
  # pulumi-talos-upgrade:storage: wait # if a node has a volume's last healthy replica: wait (default), warn or off

  # The Kubernetes Lease that prevents concurrent upgrades.
  # pulumi-talos-upgrade:lease:
  #   durationSeconds: 120  # abandoned if not renewed for this long
  #   waitSeconds: 0        # how long to wait for another run; 0 fails immediately
  #   namespace: kube-system
  #   name: pulumi-talos-upgrade

  # Hazards that you accept; see docs/reference.md. A refusal prints the setting to add.
  # pulumi-talos-upgrade:allow:
  #   - control-plane-downtime

  # A file that provides the versions that are not set here; docs/environment.md lists the supported formats.
  # pulumi-talos-upgrade:profile: profiles/production.yaml
  # pulumi-talos-upgrade:profileSchematic: true # also read the schematic from it
  # pulumi-talos-upgrade:profileCommit: true    # commit it with git after an upgrade updates it

  # Only these nodes, by name or address. Default: all.
  # pulumi-talos-upgrade:nodes:
  #   - worker-1
  # pulumi-talos-upgrade:nodeSelector: pool=batch # or by label

  # Nodes that differ from the rest; see docs/recipes.md.
  # pulumi-talos-upgrade:overrides:
  #   - nodes: [storage-1]
  #     talosVersion: "1.13.14"
  #   - nodeSelector: nvidia.com/gpu.present=true
  #     rebootMode: powercycle

  # A different image for every node. Default: each keeps its own schematic, platform and Secure Boot variant.
  # pulumi-talos-upgrade:schematic:
  #   customization:
  #     systemExtensions:
  #       officialExtensions:
  #         - siderolabs/iscsi-tools
  # pulumi-talos-upgrade:schematicId: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
  # pulumi-talos-upgrade:factory: factory.talos.dev
  # pulumi-talos-upgrade:installerImage: ghcr.io/siderolabs/installer

  # Additions to the built-in support matrix; docs/releases.md shows the format.
  # pulumi-talos-upgrade:supportMatrix: support-matrix.yaml

  # What a preview does if the cluster is unreachable: warn (default) or fail.
  # pulumi-talos-upgrade:onUnreachable: warn
