# Two rings for the Pulumi Kubernetes Operator 2.9, with a project made from stacks/template. See docs/ci.md.
# Apply them and retry.yaml to a management cluster, never to one that they upgrade.
apiVersion: v1
kind: Namespace
metadata:
  name: talos-upgrades
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pulumi
  namespace: talos-upgrades
---
# The workspace pod authenticates the operator's requests.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: talos-upgrades:system:auth-delegator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: pulumi
    namespace: talos-upgrades
---
apiVersion: pulumi.com/v1
kind: Stack
metadata:
  name: canary
  namespace: talos-upgrades
spec:
  stack: organization/clusters/canary
  backend: s3://pulumi-state?region=eu-central-1
  # A misspelt name must not create a stack.
  useLocalStackOnly: true
  projectRepo: https://git.example.org/platform/clusters.git
  branch: main
  serviceAccountName: pulumi
  destroyOnFinalize: false
  # A closed gate is a successful update, so only a resync notices that it has opened. A stalled Stack is not
  # resynced: see retry.yaml.
  continueResyncOnCommitMatch: true
  resyncFrequencySeconds: 3600
  workspaceReclaimPolicy: Delete
  workspaceTemplate:
    spec:
      image: pulumi/pulumi:3.280.0-nonroot
      env:
        # With this, an upgrade is refused unless a backup location is set.
        - name: CI
          value: "true"
      envFrom:
        # PULUMI_CONFIG_PASSPHRASE, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
        - secretRef:
            name: pulumi
      podTemplate:
        metadata:
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        spec:
          # An evicted pod finishes the current node first. The default of 600 is shorter than a node may take.
          terminationGracePeriodSeconds: 3600
          containers:
            - name: pulumi
---
# `after` in Pulumi.production-eu.yaml makes this wait for the canary. The operator's `prerequisites` would not: they
# compare no commits and have no soak time.
apiVersion: pulumi.com/v1
kind: Stack
metadata:
  name: production-eu
  namespace: talos-upgrades
spec:
  stack: organization/clusters/production-eu
  backend: s3://pulumi-state?region=eu-central-1
  useLocalStackOnly: true
  projectRepo: https://git.example.org/platform/clusters.git
  branch: main
  serviceAccountName: pulumi
  destroyOnFinalize: false
  continueResyncOnCommitMatch: true
  resyncFrequencySeconds: 3600
  workspaceReclaimPolicy: Delete
  workspaceTemplate:
    spec:
      image: pulumi/pulumi:3.280.0-nonroot
      env:
        - name: CI
          value: "true"
      envFrom:
        - secretRef:
            name: pulumi
      podTemplate:
        metadata:
          annotations:
            cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        spec:
          terminationGracePeriodSeconds: 3600
          containers:
            - name: pulumi
