// The workloads of a cluster that is in use. None of their faults depends on a version.
import { deployment } from "./workloads";

const serve = "mkdir -p /tmp/www; touch /tmp/www/ready; httpd -p 8080 -h /tmp/www";
const readinessProbe = {
  httpGet: { port: 8080, path: "/ready" },
  periodSeconds: 5,
  timeoutSeconds: 5,
};

function shell(script: string): object {
  return { name: "app", image: "docker.io/library/busybox:1.37", command: ["sh", "-c", script] };
}

function server(script: string, container: object = {}): object {
  return { containers: [{ ...shell(script), readinessProbe, ...container }] };
}

const failingPod = { restartPolicy: "Never", containers: [shell("sleep 5; exit 1")] };

export const untidyWorkloads: readonly object[] = [
  deployment("abandoned", {}, server("exit 1")),
  deployment("leaks", {}, server(`${serve}; sleep 300; exit 137`)),
  deployment(
    "flaps",
    {},
    server(`${serve}; while sleep 150; do rm /tmp/www/ready; sleep 25; touch /tmp/www/ready; done`),
  ),
  deployment(
    "usb-stick",
    { strategy: { type: "Recreate" } },
    {
      ...server(`sleep 20; ${serve}; sleep 86400`),
      nodeSelector: { "kubernetes.io/hostname": "controlplane-2" },
    },
  ),
  {
    apiVersion: "batch/v1",
    kind: "CronJob",
    metadata: { name: "failing-backup" },
    spec: {
      schedule: "*/2 * * * *",
      jobTemplate: { spec: { backoffLimit: 1, template: { spec: failingPod } } },
    },
  },
];

/** Once the ConfigMap `settings` has the key BROKEN, its running pod keeps working, but no new one starts. */
export const staleSettings: object = deployment(
  "stale-settings",
  {},
  server(`[ -z "$BROKEN" ] || exit 1; ${serve}; sleep 86400`, {
    envFrom: [{ configMapRef: { name: "settings", optional: true } }],
  }),
);

const sensorLabels = { app: "sensors" };
const sensorPod = server(`[ "$NODE" != controlplane-3 ] || exit 1; ${serve}; sleep 86400`, {
  env: [{ name: "NODE", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } }],
});

/** Its pod on controlplane-3 never starts. The others work. */
export const sensors: object = {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  metadata: { name: "sensors" },
  spec: {
    selector: { matchLabels: sensorLabels },
    template: {
      metadata: { labels: sensorLabels },
      spec: { terminationGracePeriodSeconds: 2, ...sensorPod },
    },
  },
};
