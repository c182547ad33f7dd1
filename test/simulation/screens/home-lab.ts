import { installCloudNativePg } from "../../../simulator/cluster/add-ons/cloudnative-pg";
import {
  installObjects,
  withClaimTemplate,
  withSpec,
} from "../../../simulator/cluster/add-ons/install-objects";
import { installLocalPath } from "../../../simulator/cluster/add-ons/local-path";
import { installLonghorn } from "../../../simulator/cluster/add-ons/longhorn";
import {
  claimObject,
  pdbObject,
  workloadObject,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { installPinnedApp } from "../pinned-workloads";

const namespaces = ["media", "home-automation", "documents", "monitoring", "development"];

/** `count` names, spread over the namespaces. */
function apps(prefix: string, count: number): readonly { namespace: string; name: string }[] {
  return Array.from({ length: count }, (_, index) => ({
    namespace: namespaces[index % namespaces.length] ?? "",
    name: `${prefix}-${String(index + 1).padStart(2, "0")}`,
  }));
}

type App = Omit<Parameters<typeof workloadObject>[1], "image">;

/** With an image of its own. The requests spread the pods over the nodes. */
function workload(kind: "Deployment" | "StatefulSet", app: App, mountPath?: string) {
  const image = `docker.io/example/${app.name}:1`;
  const container = {
    name: "main",
    image,
    resources: { requests: { cpu: "10m" } },
    ...(mountPath !== undefined && { volumeMounts: [{ name: "data", mountPath }] }),
  };
  return workloadObject(kind, { ...app, image, pod: { containers: [container], ...app.pod } });
}

export function surgingApp(app: App): KubernetesObject {
  return workload("Deployment", app);
}

export function recreatedApp(app: App): KubernetesObject {
  return withSpec(surgingApp(app), { strategy: { type: "Recreate" } });
}

function appWithVolume(app: App): readonly KubernetesObject[] {
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: app.name } }];
  return [
    claimObject(app, { storageClassName: "local-path" }),
    workload("Deployment", { ...app, pod: { volumes } }, "/config"),
  ];
}

function withDataInEmptyDir(app: App): KubernetesObject {
  const labels = { app: app.name, "app.kubernetes.io/name": "prometheus" };
  const pod = { volumes: [{ name: "data", emptyDir: {} }] };
  return workload("StatefulSet", { ...app, labels, pod }, "/prometheus");
}

/** Installs about 190 workloads, in the proportions of a large public home lab: most have one replica. */
export function installHomeLab(sim: SimulatedCluster): void {
  installLocalPath(sim);
  installCloudNativePg(sim);
  const vault = { "app.kubernetes.io/name": "openbao", component: "server" };
  installObjects(sim, [
    ...apps("web", 41).map(surgingApp),
    ...apps("bot", 45).map(recreatedApp),
    ...apps("library", 45).flatMap(appWithVolume),
    ...apps("cache", 14).map((app) => workload("StatefulSet", app)),
    ...apps("store", 30).map((app) =>
      withClaimTemplate(workload("StatefulSet", { ...app, replicas: 3 }), "local-path"),
    ),
    ...apps("metrics", 2).map(withDataInEmptyDir),
    recreatedApp({ namespace: "network", name: "traefik" }),
    recreatedApp({ namespace: "network", name: "blocky" }),
    recreatedApp({ namespace: "security", name: "policy-webhook" }),
    workload("StatefulSet", { namespace: "security", name: "openbao", labels: vault, replicas: 3 }),
  ]);
}

/** Adds Longhorn, and an application on one of its volumes that only one node can run. */
export function installReplicatedStorage(sim: SimulatedCluster): void {
  installLonghorn(sim, { volumes: 0 });
  installPinnedApp(sim);
}

/** Applications whose PodDisruptionBudget allows no eviction. */
export function installGuardedApps(sim: SimulatedCluster, count: number): void {
  installObjects(
    sim,
    apps("guarded", count).flatMap((app) => [
      recreatedApp(app),
      pdbObject(app, { minAvailable: 1, selector: { matchLabels: { app: app.name } } }),
    ]),
  );
}

/** The entries of `allow` that the home lab's owner has pasted once. */
export const homeLabConsent = [
  "lose-data:home-automation/metrics-02",
  "lose-data:media/metrics-01",
];
