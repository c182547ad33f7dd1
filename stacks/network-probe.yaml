# For clusters in which the temporary pods of an upgrade cannot start.
# A pod on each node that is ready only while it can resolve a Service's name and connect to its cluster IP.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: network-probe
  namespace: kube-system
spec:
  selector:
    matchLabels: { app: network-probe }
  template:
    metadata:
      labels: { app: network-probe }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      tolerations: [{ operator: Exists }]
      containers:
        - name: probe
          image: docker.io/library/busybox:1.37
          command:
            - sh
            - -c
            - |
              httpd -p 8080 -h /www
              while true; do
                if timeout 4 nc kubernetes.default.svc 443 </dev/null
                then touch /www/ready
                else rm -f /www/ready
                fi
                sleep 2
              done
          # An upgrade also sends this probe from other nodes, so it needs no pod of its own for that.
          readinessProbe:
            httpGet: { path: /ready, port: 8080 }
            periodSeconds: 5
          resources:
            requests: { cpu: 5m, memory: 8Mi }
            limits: { memory: 32Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            runAsUser: 65534
            seccompProfile: { type: RuntimeDefault }
          volumeMounts: [{ name: www, mountPath: /www }]
      volumes: [{ name: www, emptyDir: { medium: Memory } }]
