import assert from "node:assert/strict";
import type { PortError } from "../../../../../provider/ports";
import type { PlacedPodFacts } from "../../../../../provider/ports/inspection";
import type { Defect } from "../../../../../simulator/cluster/defects/defect";
import { defectKinds, injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { inventoryKey } from "../../../../../simulator/cluster/kubernetes/bootstrap-manifests";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";
import { openTwoViews, type TwoViews, type View } from "./two-views";

const node = "demo-worker-1";
const other = "demo-worker-2";
const first = "demo-control-plane-1";
const second = "demo-control-plane-2";
const third = "demo-control-plane-3";

const pods = (view: View): Promise<readonly PlacedPodFacts[]> => view.kubernetesInspection.pods();

const podOf = async (view: View, app: string) =>
  (await pods(view)).find(({ labels }) => labels.app === app);

const nodeNamed = async (view: View, name: string) =>
  (await view.kubernetes.nodes()).find((each) => each.name === name);

const addressOf = async (view: View, name: string): Promise<string> =>
  (await nodeNamed(view, name))?.addresses[0] ?? "";

const configurationOf = async (view: View): Promise<string> =>
  view.talos.machineConfiguration(await addressOf(view, node));

/** The etcd members that a control-plane node lists. */
const membersListedBy = async (view: View, name: string) =>
  view.talos.etcdMembers(await addressOf(view, name));

/** One field of a live object's spec, and of its manifest's. */
async function driftOf(view: View, name: string, field: string): Promise<readonly unknown[]> {
  const manifest = (await view.talosInspection.manifests()).find(
    (each) => each.name === name && each.kind !== "ConfigMap",
  );
  assert.ok(manifest);
  const live = await view.kubernetesInspection.object(manifest);
  return [live, manifest.object].map(
    (object) => (object?.spec as Readonly<Record<string, unknown>> | undefined)?.[field],
  );
}

/** These defects depend on time, or are not visible through the inspection ports. */
const seenElsewhere = [
  "clock-skew",
  "slow-controllers",
  "daemon-set-backoff",
  "direct-cable",
  "endpoint-skips-nodes",
  "inventory-lost",
  "component-crashes",
  "kubelet-breaks-pods",
  "missing-extension",
  "pod-network-down",
  "pod-path-lost",
  "pods-crash",
  "private-api-servers",
  "image-cuts-pod-network",
  "image-lacks-tools",
  "proxy-cannot-sync",
  "proxy-opens-no-port",
  "stale-proxy-manifest",
] as const;
type SeenHere = Exclude<Defect["kind"], (typeof seenElsewhere)[number]>;

/** How to observe each kind of defect. */
const sights: Readonly<Record<SeenHere, (view: View) => Promise<unknown>>> = {
  "budget-without-disruptions": async (view) => {
    const pod = await podOf(view, `guarded-${node}`);
    return (await view.kubernetes.pdbs())
      .filter(({ disruptionsAllowed }) => disruptionsAllowed === 0)
      .map((budget) => [budget.name, budget.pods.length, pod?.node, pod?.ready]);
  },
  "two-budgets": async (view) => {
    const pod = await podOf(view, `twice-guarded-${node}`);
    return (await view.kubernetes.pdbs())
      .filter((budget) => budget.pods.includes(pod?.name ?? ""))
      .map(({ name, disruptionsAllowed }) => [name, disruptionsAllowed, pod?.node]);
  },
  "bare-pod": async (view) =>
    (await pods(view))
      .filter(({ controller }) => controller === undefined)
      .map((pod) => [pod.name, pod.node, pod.phase, pod.ready]),
  "local-volume": async (view) => {
    const pod = await podOf(view, `local-data-${node}`);
    return [await view.kubernetesInspection.persistentVolumes(), pod?.node, pod?.claims];
  },
  "data-on-node": async (view) => {
    const pod = await podOf(view, `dashboards-${node}`);
    return pod ? [pod.node, pod.emptyDirMounts?.length, pod.hostPathMounts?.length] : [];
  },
  "long-grace-period": async (view) =>
    (await pods(view))
      .filter(({ gracePeriodSeconds }) => gracePeriodSeconds > 30)
      .map((pod) => [pod.node, pod.gracePeriodSeconds]),
  // The workers with capacity for the pod with the largest requests.
  "no-room-elsewhere": async (view) => {
    const all = await pods(view);
    const largest = Math.max(...all.map(({ requests }) => requests.cpuMillis));
    const used = (name: string): number =>
      all.reduce((sum, pod) => sum + (pod.node === name ? pod.requests.cpuMillis : 0), 0);
    return (await view.kubernetesInspection.capacities())
      .filter(({ taints }) => taints.length === 0)
      .filter((each) => each.allocatable.cpuMillis - used(each.node) >= largest)
      .map((each) => each.node);
  },
  "pinned-to-node": async (view) =>
    (await pods(view))
      .filter(({ nodeSelector }) => Object.keys(nodeSelector).length > 0)
      .map((pod) => [pod.node, pod.nodeSelector]),
  "last-replicas": async (view) => {
    const owned = (await pods(view)).filter(({ controller }) => controller?.kind === "ReplicaSet");
    const owners = owned.map(({ controller }) => controller?.name);
    return owned
      .filter((_pod, index) => owners.indexOf(owners[index]) === owners.lastIndexOf(owners[index]))
      .map((pod) => [pod.labels.app, pod.node]);
  },
  "etcd-alarm": async (view) =>
    (await view.talos.etcdAlarms(await addressOf(view, second))).map((line) =>
      line.replace(/[0-9a-f]{16}/, "<member>"),
    ),
  "etcd-learner": async (view) =>
    (await membersListedBy(view, first))
      .filter((member) => member.isLearner)
      .map(({ name }) => name),
  "differing-member-list": async (view) => {
    const lists = [await membersListedBy(view, first), await membersListedBy(view, second)];
    return lists.map((members) => members.map(({ name }) => name));
  },
  "missing-member": async (view) =>
    (await membersListedBy(view, first)).map(({ name }) => name).toSorted(),
  "human-cordon": async (view) =>
    (await view.kubernetesInspection.capacities())
      .filter(({ unschedulable }) => unschedulable)
      .map((each) => each.node),
  "deprecated-api-in-use": (view) => view.kubernetesInspection.deprecatedCalls(),
  "removed-resource-in-use": async ({ kubernetesInspection }) => {
    const place = { apiVersion: "resource.k8s.io/v1alpha3", namespace: "default", name: "old" };
    const object = await kubernetesInspection.object({ ...place, kind: "PodSchedulingContext" });
    const calls = await kubernetesInspection.deprecatedCalls();
    return [object?.kind, ...calls.map(({ removedIn }) => removedIn)];
  },
  "missing-permission": async ({ kubernetesInspection }) => {
    const lease = { group: "coordination.k8s.io", resource: "leases", namespace: "kube-system" };
    const permits = (verb: string) => kubernetesInspection.permits({ ...lease, verb });
    return [await permits("get"), await permits("update")];
  },
  "overridden-kubelet-image": async (view) => [
    /kubelet:\n +image: (.+)\n/.exec(await configurationOf(view))?.[1],
    (await nodeNamed(view, node))?.kubeletVersion,
  ],
  "small-boot-partition": async (view) =>
    (await view.talosInspection.volumes(await addressOf(view, node))).find(
      ({ label }) => label === "EFI",
    )?.sizeBytes,
  "managed-elsewhere": async (view) => [
    ...((await configurationOf(view)).match(/^kind: .+$/gm) ?? []),
    ...(await view.kubernetesInspection.customResources()),
    ...((await podOf(view, "tuppr"))?.images ?? []),
    ...(await view.kubernetes.nodes()).flatMap(
      ({ annotations }) => annotations["cluster.x-k8s.io/owner-kind"] ?? [],
    ),
  ],
  "rejected-configuration": async (view) =>
    (await configurationOf(view)).match(
      /^---\napiVersion: v1alpha1\nkind: RetiredConfig$|^ +retiredFeature: true$/gm,
    ) ?? [],
  "changed-object": async (view) => [
    ...(await driftOf(view, "coredns", "replicas")),
    ...(await driftOf(view, "kube-proxy", "updateStrategy")),
  ],
  "stale-inventory-object": async ({ kubernetesInspection, talosInspection }) => {
    const place = { apiVersion: "v1", kind: "ConfigMap", namespace: "kube-system" };
    const read = (name: string) => kubernetesInspection.object({ ...place, name });
    const inventory = await read("talos-bootstrap-manifests-inventory");
    const wanted = (await talosInspection.manifests()).map(
      ({ apiVersion, kind, namespace, name }) =>
        inventoryKey({ apiVersion, kind, metadata: { namespace, name } }),
    );
    const stale = Object.keys(inventory?.data ?? {}).filter((key) => !wanted.includes(key));
    return [stale, (await read("old-settings"))?.kind];
  },
  "discovery-away": async (view) => {
    const own = await view.talos.members(await addressOf(view, node));
    return [own.map(({ name }) => name), (await view.talos.members()).length];
  },
  "plugin-crashes": async (view) =>
    (await pods(view))
      .filter(({ labels }) => labels.app === "network-plugin")
      .map(({ ready }) => ready),
  "gpu-not-found": async ({ kubernetes }) => {
    const all = { apiVersion: "v1", kind: "Node", namespace: undefined };
    const nodes = await kubernetes.objects(all);
    return nodes?.map(({ status }) => JSON.stringify(status).split("nvidia.com/gpu").length - 1);
  },
  "public-address": async (view) => [
    (await nodeNamed(view, node))?.addresses,
    (await view.talos.members()).find(({ name }) => name === node)?.addresses,
    await view.talos.version("5.75.0.5").catch(({ kind }: PortError) => kind),
  ],
  "another-system": async (view) => {
    const seen = await nodeNamed(view, "nas-01");
    return [seen?.osImage, seen?.ready, (await view.talos.members()).length];
  },
  "never-registered": async (view) => [
    (await view.talos.machineStatus("10.5.0.3")).ready,
    (await nodeNamed(view, second)) !== undefined,
    (await pods(view)).some((pod) => pod.node === second),
  ],
  "left-behind-node": async (view) => {
    const [old, now] = [await nodeNamed(view, "worker-old-1"), await nodeNamed(view, node)];
    return [old?.ready, old?.systemUuid === now?.systemUuid, old?.addresses];
  },
};

const removedIn = "1.32";
const flowSchemas = { apiVersion: "flowcontrol.apiserver.k8s.io/v1beta3", resource: "flowschemas" };
const scheduling = { apiVersion: "resource.k8s.io/v1alpha3", resource: "podschedulingcontexts" };
const localData = `local-data-${node}`;
const claim = { namespace: "default", name: localData };
const rolling = (maxUnavailable: number) => ({
  ...{ rollingUpdate: { maxUnavailable }, type: "RollingUpdate" },
});
const ubuntu = "Ubuntu 22.04.5 LTS";
const mebibyte = 1024 ** 2;

/** A defect, what is observed while it is injected, and what before and after (an empty list by default). */
type Sighting = readonly [
  defect: Defect & { readonly kind: SeenHere },
  planted: unknown,
  healthy?: unknown,
];

const sightings: readonly Sighting[] = [
  [{ kind: "budget-without-disruptions", node }, [[`guarded-${node}`, 1, node, true]]],
  [
    { kind: "two-budgets", node },
    ["", "-again"].map((end) => [`twice-guarded-${node}${end}`, 1, node]),
  ],
  [{ kind: "bare-pod", node }, [[`bare-${node}`, node, "Running", true]]],
  [
    { kind: "local-volume", node },
    [[{ name: localData, claim, nodes: [node] }], node, [localData]],
    [[], undefined, undefined],
  ],
  [{ kind: "data-on-node", node, volume: "emptyDir" }, [node, 1, undefined]],
  [{ kind: "data-on-node", node, volume: "hostPath" }, [node, undefined, 1]],
  [{ kind: "long-grace-period", node, seconds: 900 }, [[node, 900]]],
  [{ kind: "no-room-elsewhere" }, [], [node, other]],
  [{ kind: "pinned-to-node", node }, [[node, { "kubernetes.io/hostname": node }]]],
  [
    { kind: "last-replicas", node },
    [
      [`ledger-${node}`, node],
      [`mailer-${node}`, node],
    ],
  ],
  [{ kind: "etcd-alarm", node: second }, ["NOSPACE <member>"]],
  [{ kind: "etcd-learner", node: second }, [second]],
  [
    { kind: "differing-member-list", node: second },
    [
      [first, second, third],
      [first, second],
    ],
    [
      [first, second, third],
      [first, second, third],
    ],
  ],
  [{ kind: "missing-member", node: second }, [first, third], [first, second, third]],
  [{ kind: "human-cordon", node }, [node]],
  [{ kind: "deprecated-api-in-use", ...flowSchemas, removedIn }, [{ ...flowSchemas, removedIn }]],
  [
    {
      kind: "removed-resource-in-use",
      ...scheduling,
      objectKind: "PodSchedulingContext",
      name: "old",
      removedIn,
    },
    ["PodSchedulingContext", removedIn],
    [undefined],
  ],
  [{ kind: "missing-permission", verb: "update", resource: "leases" }, [true, false], [true, true]],
  [
    { kind: "overridden-kubelet-image", node, repository: "registry.example.org/kubelet" },
    ["registry.example.org/kubelet:v1.34.1", "1.34.1"],
    ["ghcr.io/siderolabs/kubelet:v1.34.1", "1.34.1"],
  ],
  // 2000 + 100 + 1 MiB (Talos v1.11.0 pkg/machinery/imager/quirks/partitions.go, UKIEFISize).
  [
    { kind: "small-boot-partition", node, sizeBytes: 100 * mebibyte },
    100 * mebibyte,
    2101 * mebibyte,
  ],
  [
    { kind: "managed-elsewhere", by: "omni" },
    ["kind: SideroLinkConfig", "kind: EventSinkConfig", "kind: KmsgLogConfig"],
  ],
  [
    { kind: "managed-elsewhere", by: "tuppr" },
    [
      "kubernetesupgrades.tuppr.home-operations.com",
      "talosupgrades.tuppr.home-operations.com",
      "ghcr.io/home-operations/tuppr:0.5.0",
    ],
  ],
  [
    { kind: "managed-elsewhere", by: "cluster-api" },
    [first, second, third].map(() => "TalosControlPlane").concat("MachineSet", "MachineSet"),
  ],
  [
    { kind: "rejected-configuration", node, part: "document" },
    ["---\napiVersion: v1alpha1\nkind: RetiredConfig"],
  ],
  [{ kind: "rejected-configuration", node, part: "field" }, ["        retiredFeature: true"]],
  [
    { kind: "changed-object", object: "coredns" },
    [3, 2, rolling(1), rolling(1)],
    [2, 2, rolling(1), rolling(1)],
  ],
  [
    { kind: "changed-object", object: "kube-proxy" },
    [2, 2, rolling(2), rolling(1)],
    [2, 2, rolling(1), rolling(1)],
  ],
  [
    { kind: "stale-inventory-object", name: "old-settings" },
    [["kube-system_old-settings__ConfigMap"], "ConfigMap"],
    [[], undefined],
  ],
  [{ kind: "discovery-away" }, [[node], 1], [[first, second, third, node, other], 5]],
  [{ kind: "plugin-crashes", talosVersion: "1.12.0" }, Array(5).fill(false)],
  [{ kind: "gpu-not-found", node, talosVersion: "1.13.0" }, [0, 0, 0, 2, 0], [0, 0, 0, 0, 0]],
  [
    { kind: "public-address", node, address: "5.75.0.5" },
    [["10.5.0.5", "5.75.0.5"], ["5.75.0.5", "10.5.0.5"], "unreachable"],
    [["10.5.0.5"], ["10.5.0.5"], "unreachable"],
  ],
  [
    { kind: "another-system", name: "nas-01", address: "10.5.0.50", system: ubuntu },
    [ubuntu, true, 5],
    [undefined, undefined, 5],
  ],
  [{ kind: "never-registered", node: second }, [true, false, false], [true, true, true]],
  [
    { kind: "left-behind-node", node, name: "worker-old-1" },
    [false, true, ["10.5.0.5"]],
    [undefined, false, undefined],
  ],
];

describe("injectDefect", () => {
  let views: TwoViews;
  before(async () => {
    views = await openTwoViews();
  });
  after(() => views.close());

  for (const [defect, planted, healthy = []] of sightings) {
    const see = sights[defect.kind];
    it(`shows ${Object.values(defect).join(" ")} in process and over the network until it is cleared`, async () => {
      assert.deepEqual(await views.same(see), healthy);
      const clear = views.plant(defect);
      try {
        assert.deepEqual(await views.same(see), planted);
      } finally {
        clear();
      }
      assert.deepEqual(await views.same(see), healthy);
    });
  }

  it("skews a clock forwards or backwards by the given amount", async () => {
    const ages = (view: View) =>
      view.kubernetesInspection
        .nodeLeases()
        .then((leases) =>
          Object.fromEntries(leases.map((lease) => [lease.node, lease.renewedAt - view.now()])),
        );
    for (const skewMs of [90_000, -90_000]) {
      const clear = views.plant({ kind: "clock-skew", node, skewMs });
      for (const found of await views.both(ages)) {
        // A kubelet renews every 10 simulated seconds, which is less in real time.
        assert.ok(Math.abs((found[node] ?? 0) - skewMs) <= 10_500, JSON.stringify(found));
        assert.ok(Math.abs(found[other] ?? Infinity) <= 10_500, JSON.stringify(found));
      }
      clear();
    }
    for (const found of await views.both(ages))
      for (const age of Object.values(found)) assert.ok(Math.abs(age) <= 10_500);
  });

  it("is tested for every kind", () => {
    const tested = new Set<string>([...sightings.map(([{ kind }]) => kind), ...seenElsewhere]);
    assert.deepEqual(
      defectKinds.filter((kind) => !tested.has(kind)),
      [],
    );
  });

  it("rejects unknown nodes and members", () => {
    const { sim } = smallCluster();
    const plant = (defect: Defect) => () => injectDefect(sim, defect);
    assert.throws(plant({ kind: "bare-pod", node: "stranger" }), simulatedError("not-found"));
    assert.throws(
      plant({ kind: "clock-skew", node: "stranger", skewMs: 1 }),
      simulatedError("not-found"),
    );
    assert.throws(
      plant({ kind: "etcd-learner", node }),
      simulatedError("not-found", /no etcd member/),
    );
    assert.equal(sim.defects.size, 0);
  });

  it("logs nothing, and clears a defect only once", () => {
    const { sim, rest } = smallCluster();
    for (const [defect] of sightings) {
      const clear = injectDefect(sim, { ...defect });
      assert.equal(sim.defects.size, 1);
      clear();
      clear();
      assert.equal(sim.defects.size, 0);
    }
    rest();
    assert.deepEqual(sim.log, []);
  });
});
