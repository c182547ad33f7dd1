# A stack's configuration, with every setting. Copy it to Pulumi.<stack>.yaml, keep what you need, and run
#   pulumi stack init <stack>
#   pulumi config set --secret talosconfig < talosconfig
#   pulumi preview --diff
# In a project of your own, write its name in place of pulumi-talos-upgrade, and give the resource stackSettings() as arguments.
config:
  # The two strings that you edit.
  pulumi-talos-upgrade:talosVersion: "1.13.0"
  pulumi-talos-upgrade:kubernetesVersion: "1.35.1"

  # What to upgrade: k8s, os or both (default).
  # pulumi-talos-upgrade:upgradeType: both

  # How to reach the cluster: one of these three.
  pulumi-talos-upgrade:talosconfigPath: talosconfig # from the program's folder
  # pulumi-talos-upgrade:talosconfig:
  #   secure: …            # written by `pulumi config set --secret`
  # pulumi-talos-upgrade:clusterStack: organization/provisioning/production
  # Names of that stack's outputs, where they are not these:
  # pulumi-talos-upgrade:clusterStackOutputs:
  #   talosconfig: talosconfig
  #   kubeconfig: kubeconfig
  #   talosVersion: talosVersion
  #   kubernetesVersion: kubernetesVersion
  # pulumi-talos-upgrade:context: production
  # pulumi-talos-upgrade:kubeconfigPath: kubeconfig # default: the one that Talos hands out

  # Where the etcd backup goes; docs/backups.md tells more. Default: talos-backups beside the program, except in CI.
  # pulumi-talos-upgrade:backup:
  #   directory: talos-backups
  #   proof: read           # checksum, read or restore
  #   stores:               # default: the directory alone
  #     - kind: s3
  #       bucket: talos-backups
  #       region: eu-central-1
  #   storesRequired: 1     # default: all of them
  #   encryption:
  #     recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
  #   maxAgeSeconds: 3600   # default: every run takes its own
  #   retention:            # default: all backups stay
  #     newest: 10
  #     days: 90
  #     perVersionPair: true

  # How many workers at once, and in which order. Control-plane nodes always go one at a time.
  # pulumi-talos-upgrade:workers:
  #   parallel: 25%
  #   groups: [zone=a, zone=b]
  #   soakSeconds: 600      # watch the first worker of each group so long

  # How nodes reboot into their new system: default (kexec where they can) or powercycle. The second is for the first node of each role.
  # pulumi-talos-upgrade:rebootMode: default
  # pulumi-talos-upgrade:canaryRebootMode: powercycle

  # How nodes are emptied; disruption budgets are always respected.
  # pulumi-talos-upgrade:drain:
  #   timeoutSeconds: 300
  #   waitSeconds: 3600     # before the cordon: for storage rebuilds, PDBs that reopen, CI jobs
  #   barePods: refuse      # pods that nothing would recreate: evict or refuse
  #   localData: evict      # pods with emptyDir volumes: evict or refuse
  #   leave: app=cache      # these pods go down with their node

  # Pods that may stay unready after an upgrade; all others are waited for before the next node.
  # pulumi-talos-upgrade:brokenPods: app=flaky

  # Node resources whose amount changes by itself; they are not compared after an upgrade.
  # pulumi-talos-upgrade:varyingResources: [example.org/spare-cpu]

  # How long each kind of step may take.
  # pulumi-talos-upgrade:timeouts:
  #   healthSeconds: 300
  #   backupSeconds: 600
  #   kubernetesSeconds: 3600
  #   nodeSeconds: 1800
  #   verifySeconds: 600
  #   recoverySeconds: 600  # until an upgraded node has its ready pods and GPUs back; as verifySeconds by default
  #   runSeconds: 14400     # after it no new node is begun; no end by default

  # When changes of the cluster may begin; always by default. A preview is possible at any time.
  # pulumi-talos-upgrade:maintenanceWindows:
  #   - days: [sat, sun]      # on which it opens; every day by default
  #     start: "22:00"
  #     end: "05:00"          # of the next day
  #     timeZone: Europe/Berlin # UTC by default

  # Also start nothing that would not be done before the window closes.
  # pulumi-talos-upgrade:finishInWindow: true

  # What else must hold before each node goes down, and what to run around an upgrade: docs/health-checks.md.
  # pulumi-talos-upgrade:healthChecks:
  #   - apiVersion: ceph.rook.io/v1
  #     kind: CephCluster
  #     expr: status.ceph.health == "HEALTH_OK"
  #     skipAfterPreHooks: true
  # pulumi-talos-upgrade:hooks:
  #   beforeRun:
  #     - command: [./ceph, osd, set, noout]
  #   beforeNode:
  #     - command: [./tell-monitoring]
  #       timeout: 30s
  #   afterNode:
  #     - webhook: https://chat.example.org/hooks/secret
  #   afterRun:
  #     - command: [./ceph, osd, unset, noout]
  # pulumi-talos-upgrade:silences:
  #   alertmanager: https://alertmanager.example.org
  #   matchers: ['alertname=~"KubeNode.*"']
  # pulumi-talos-upgrade:storage: wait # for volumes that would lose their last good copy: warn (default), wait or off

  # The lease in the cluster that keeps two upgraders from acting at once.
  # pulumi-talos-upgrade:lease:
  #   durationSeconds: 120  # abandoned when it was not renewed for so long
  #   waitSeconds: 0        # wait for another upgrader; 0 is refused at once
  #   namespace: kube-system
  #   name: pulumi-talos-upgrade

  # Hazards that you accept; docs/reference.md tells what each means. A refusal prints the line to write.
  # pulumi-talos-upgrade:allow:
  #   - control-plane-downtime

  # A file that names the versions of the cluster, for those that do not stand here; docs/planning.md tells which files.
  # pulumi-talos-upgrade:profile: profiles/production.yaml
  # pulumi-talos-upgrade:profileSchematic: true # its schematic, too
  # pulumi-talos-upgrade:profileCommit: true    # with your git, when an upgrade has written it

  # Only these nodes, by name or address. Default: all.
  # pulumi-talos-upgrade:nodes:
  #   - worker-1

  # Another image for every node. Default: each keeps its own schematic, platform and Secure Boot flavour.
  # pulumi-talos-upgrade:schematic:
  #   customization:
  #     systemExtensions:
  #       officialExtensions:
  #         - siderolabs/iscsi-tools
  # pulumi-talos-upgrade:schematicId: 376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba
  # pulumi-talos-upgrade:factory: factory.talos.dev
  # pulumi-talos-upgrade:installerImage: ghcr.io/siderolabs/installer

  # Newer entries of the support matrix than this release knows; docs/planning.md shows the form.
  # pulumi-talos-upgrade:supportMatrix: support-matrix.yaml

  # What an unreachable cluster means in a preview: warn (default) or fail.
  # pulumi-talos-upgrade:onUnreachable: warn
