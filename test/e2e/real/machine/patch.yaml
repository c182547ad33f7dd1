machine:
  install:
    disk: /dev/vda
  time: { disabled: true }
  # Built into Talos' own kernel, and required by the kubelet
  sysctls: { kernel.panic_on_oops: "1" }
  # Here and below: the periodic work of an idle cluster would saturate the emulated CPU.
  env: { GOGC: "400", GODEBUG: asyncpreemptoff=1 }
  kubelet: { extraArgs: { housekeeping-interval: 5m } }
cluster:
  allowSchedulingOnControlPlanes: true
  etcd: { extraArgs: { log-level: error, heartbeat-interval: "1000", election-timeout: "5000" } }
  apiServer:
    env: { GOGC: "400", GODEBUG: asyncpreemptoff=1 }
    extraArgs:
      watch-cache: "false"
      enable-priority-and-fairness: "false"
      etcd-count-metric-poll-period: "0"
    auditPolicy: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{ level: None }] }
  # With leader election, the controller manager and scheduler lose their leases and exit.
  controllerManager:
    extraArgs: { leader-elect: "false", controllers: "-garbagecollector,-resourcequota" }
  scheduler: { extraArgs: { leader-elect: "false" } }
  coreDNS: { disabled: true }
  proxy: { disabled: true }
  network: { cni: { name: none } }
  discovery: { enabled: false }
---
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
up: true
addresses: [{ address: 10.5.0.20/24 }]
routes: [{ gateway: 10.5.0.1 }]
---
apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: "*"
endpoints: [{ url: "http://10.5.0.1:5000" }]
skipFallback: true
---
# Talos reads all cgroups twice a second to detect memory pressure, which takes a quarter of the emulated CPU.
apiVersion: v1alpha1
kind: OOMConfig
sampleInterval: 1h
