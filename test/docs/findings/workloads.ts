import { previewApplications } from "../../../provider/add-ons/preview-applications";
import type { PodOwners } from "../../../provider/disruption/pod-owners";
import type { Fields } from "../../../provider/model/fields";
import type { PlacedPodFacts } from "../../../provider/ports/inspection";
import { type Facts, nodeMoves } from "../../../provider/preflight/facts";
import { uncheckedNetworkFinding } from "../../../provider/preflight/network-findings";
import { startupFindings } from "../../../provider/preflight/startup-findings";
import { readsFrom } from "../../support/pods";
import { buildPlacedPod, buildPlan, now } from "../../support/preflight-cluster";
import { buildSnapshot } from "../../support/snapshot-builder";
import { buildPdbFacts } from "../../unit/provider/run/pods";
import {
  controlPlaneNode,
  plan,
  preflight,
  request,
  requestWith,
  type Samples,
  serving,
  snapshot,
  worker,
} from "./sample";

const labels = { app: "web" };
const web = buildPlacedPod("web-1", { labels });
const pinned = { nodeSelector: { "kubernetes.io/hostname": worker } };
const replicaSet = { kind: "ReplicaSet", name: "web-5d8f" };

function databasePod(index: number, facts: Partial<PlacedPodFacts> = {}): PlacedPodFacts {
  const controller = { kind: "StatefulSet", name: "db" };
  const placement = { node: `demo-worker-${index + 1}`, claims: [`data-db-${index}`] };
  return buildPlacedPod(`db-${index}`, { controller, ...placement, ...facts });
}

function withLocalVolumes(...pods: PlacedPodFacts[]): Partial<Facts> {
  const persistentVolumes = pods.flatMap(({ namespace, claims, node }) =>
    claims.map((name) => ({ name, claim: { namespace, name }, nodes: [node] })),
  );
  return { pods, persistentVolumes };
}

function withVirtualMachine(eviction: PodOwners["eviction"]): Partial<Facts> {
  const controller = { kind: "VirtualMachineInstance", name: "windows" };
  const pod = buildPlacedPod("virt-launcher-windows", { controller });
  const owners = { top: "VirtualMachine default/windows", isIdle: false, eviction };
  return { pods: [pod], podOwners: new Map([[pod.uid, owners]]) };
}

/** Talos 1.12 and older drain a node themselves when its upgrade takes the legacy path. */
function onLegacyPath(cluster = snapshot): Partial<Facts> {
  const base = buildPlan(cluster);
  const changes = nodeMoves(base).map((move) => ({ ...move, legacy: true }));
  return { snapshot: cluster, plan: { ...base, changes } };
}

/** An operator's application on both workers. The API server returns `resource` for every kind. */
function application(name: string, podLabels: Record<string, string>, resource?: Fields) {
  const controller = { kind: "StatefulSet", name };
  const pods = [0, 1].map((index) =>
    databasePod(index, { name: `${name}-${index}`, controller, labels: podLabels }),
  );
  const objects = resource && [{ metadata: { namespace: "default", name }, ...resource }];
  const kubernetes = { objects: () => Promise.resolve(objects) };
  return previewApplications({ plan, request, kubernetes, pods: () => Promise.resolve(pods) });
}

const prometheus = buildPlacedPod("prometheus-0", {
  controller: { kind: "StatefulSet", name: "prometheus" },
  labels: { "app.kubernetes.io/name": "prometheus" },
  hasLocalData: true,
  emptyDirMounts: [{ name: "data", path: "/prometheus" }],
});

export const workloadSamples: Samples = {
  "access-has-no-place": () => {
    const controller = { kind: "ReplicaSet", name: "cattle-cluster-agent" };
    const agent = buildPlacedPod("agent", {
      ...pinned,
      controller,
      labels: { app: controller.name },
    });
    return preflight({ pods: [agent], lacksFallback: true });
  },
  "announced-without-backend": () => {
    const selector = requestWith({ brokenPods: "app=web" }).brokenPods;
    const service = { namespace: "default", name: "web", isLocal: true, selector, nodeGroups: [] };
    return preflight({ pods: [web], announcedByCilium: [service] });
  },
  "application-busy": () =>
    application("nightly", { component: "velero" }, { status: { phase: "InProgress" } }),
  "application-disrupted": () => preflight(withLocalVolumes(databasePod(0), databasePod(1))),
  "application-needs-action": () =>
    application("vault", { "app.kubernetes.io/name": "vault", component: "server" }),
  "application-not-safe": () =>
    application(
      "logs",
      { "elasticsearch.k8s.elastic.co/cluster-name": "logs" },
      { status: { health: "yellow" } },
    ),
  "application-stopped": () => preflight(withVirtualMachine("stops")),
  "application-unchecked": () =>
    application(
      "cache",
      {
        app: "cache",
        "app.kubernetes.io/name": "dragonfly",
        "app.kubernetes.io/part-of": "dragonfly",
      },
      { spec: {} },
    ),
  "bare-pod": () => preflight({ pods: [buildPlacedPod("debug", { controller: undefined })] }),
  "drain-blocked-by-budget": () => preflight({ pdbs: [buildPdbFacts()] }),
  "drain-duration": () =>
    preflight({ ...withLocalVolumes(databasePod(0), databasePod(1)), estimatedMs: 600_000 }),
  "drain-has-many-budgets": () =>
    preflight({
      pdbs: ["web", "all"].map((name) => buildPdbFacts({ name, disruptionsAllowed: 1 })),
    }),
  "drain-has-no-place": () =>
    preflight({ pods: [web, buildPlacedPod("web-2")].map((pod) => ({ ...pod, ...pinned })) }),
  "emptydir-deleted": () =>
    preflight({
      pods: [prometheus],
      request: requestWith({ allow: ["lose-data:default/prometheus"] }),
    }),
  "eviction-refused": () => preflight(withVirtualMachine("refused")),
  "grace-period-too-long": () => preflight({ pods: [{ ...web, gracePeriodSeconds: 86_400 }] }),
  "job-killed": () =>
    preflight({
      pods: [
        buildPlacedPod("report-1", {
          controller: { kind: "Job", name: "report" },
          runsToCompletion: true,
        }),
      ],
    }),
  "last-replica": () => preflight({ pods: [databasePod(0)] }),
  "left-pods-evicted": () =>
    preflight({
      ...onLegacyPath(),
      pods: [web],
      request: requestWith({ drain: { leave: "app=web" } }),
    }),
  "local-data": () => preflight({ pods: [prometheus] }),
  "local-volume": () => preflight(withLocalVolumes(databasePod(0))),
  "no-room-elsewhere": () =>
    preflight({
      pods: [0, 1].map((index) =>
        databasePod(index, { requests: { cpuMillis: 3_000, memoryBytes: 0 } }),
      ),
    }),
  "pod-awaited": () =>
    preflight({
      pods: [buildPlacedPod("migration", { controller: undefined, runsToCompletion: true })],
    }),
  "pod-cannot-restart": () => {
    const containers = [{ envFrom: [{ configMapRef: { name: "settings" } }] }];
    const spec = { template: { spec: { containers } } };
    const StatefulSet = [{ metadata: { namespace: "default", name: "db" }, spec }];
    const kubernetes = {
      ...readsFrom(serving({ StatefulSet, ConfigMap: [] })),
      dryRunCreation: () => Promise.resolve({ kind: "unknown" } as const),
    };
    const pods = () => Promise.resolve([databasePod(0)]);
    return startupFindings({ snapshot, plan, request, kubernetes, pods, now });
  },
  "pod-network-unchecked": () =>
    uncheckedNetworkFinding({ kind: "proxy-forbidden" }, { request, isWayOut: false }),
  "runs-twice": () =>
    preflight({
      pods: [{ ...web, labels: { "pod-template-hash": "5d8f" }, controller: replicaSet }],
      pdbs: [],
      deployments: new Map([["Deployment default/web", { obstacle: undefined, charges: [] }]]),
    }),
  "talos-drain-delayed": () =>
    preflight({
      ...onLegacyPath(buildSnapshot({ controlPlaneNodes: 1, workers: 0 })),
      pods: [{ ...web, node: controlPlaneNode }],
      pdbs: [buildPdbFacts()],
    }),
  "webhook-blocks-upgrade": () => {
    const webhook = {
      name: "validate.example.org",
      configuration: { kind: "ValidatingWebhookConfiguration", name: "policies" },
      namespace: "default",
      selector: labels,
      intercepts: [],
      admitsOwnPod: () => true,
      admitsNode: () => false,
      isConditional: false,
    };
    return preflight({ pods: [web], webhooks: [webhook] });
  },
};
