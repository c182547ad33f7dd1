# The operator gives up on a Stack after a few failed updates, and an update outside a maintenance window fails. This
# CronJob makes it try again. Schedule it for the start of the window.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: retry
  namespace: talos-upgrades
spec:
  schedule: "0 22 * * sat,sun"
  timeZone: Europe/Berlin
  jobTemplate:
    spec:
      template:
        spec:
          serviceAccountName: retry
          restartPolicy: OnFailure
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: kubectl
              image: registry.k8s.io/kubectl:v1.35.0
              # The operator reacts to any new value.
              args:
                - annotate
                - stacks.pulumi.com
                - --all
                - --overwrite
                - pulumi.com/reconciliation-request=$(POD_NAME)
              env:
                - name: POD_NAME
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.name
              securityContext:
                allowPrivilegeEscalation: false
                capabilities:
                  drop: [ALL]
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: retry
  namespace: talos-upgrades
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: retry
  namespace: talos-upgrades
rules:
  - apiGroups: [pulumi.com]
    resources: [stacks]
    verbs: [get, list, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: retry
  namespace: talos-upgrades
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: retry
subjects:
  - kind: ServiceAccount
    name: retry
    namespace: talos-upgrades
