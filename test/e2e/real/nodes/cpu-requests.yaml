# All nodes share the host's cores. Without a request, kube-proxy takes up to 12 s to remove an endpoint while the
# host is busy, and MetalLB's speakers declare each other dead.
apiVersion: v1
kind: LimitRange
metadata: { name: cpu-requests, namespace: kube-system }
spec:
  limits: [{ type: Container, defaultRequest: { cpu: 200m } }]
---
apiVersion: v1
kind: Namespace
metadata: { name: metallb-system }
---
apiVersion: v1
kind: LimitRange
metadata: { name: cpu-requests, namespace: metallb-system }
spec:
  limits: [{ type: Container, defaultRequest: { cpu: 100m } }]
