# The values of Talos' guide for Cilium without kube-proxy.
ipam: { mode: kubernetes }
kubeProxyReplacement: true
k8sServiceHost: localhost
k8sServicePort: 7445
# `boot` mounts the node's own cgroup there, so no program can attach to the host's.
cgroup: { autoMount: { enabled: false }, hostRoot: /run/cgroup2 }
sysctlfix: { enabled: false }
# Without SYS_MODULE as in the guide, and without SYS_RESOURCE, which the host may lack.
securityContext:
  capabilities:
    ciliumAgent:
      [CHOWN, KILL, NET_ADMIN, NET_RAW, IPC_LOCK, SYS_ADMIN, DAC_OVERRIDE, FOWNER, SETGID, SETUID]
    cleanCiliumState: [NET_ADMIN, SYS_ADMIN]
image: { override: quay.io/cilium/cilium:local }
operator: { image: { override: quay.io/cilium/cilium:local } }
# These are not built.
l7Proxy: false
envoy: { enabled: false }
hubble: { enabled: false }
endpointHealthChecking: { enabled: false }
