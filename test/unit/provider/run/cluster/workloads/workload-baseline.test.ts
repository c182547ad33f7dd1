import assert from "node:assert/strict";
import { baselineAnnotation } from "../../../../../../provider/model/fallback";
import { type Fields, fieldsOf } from "../../../../../../provider/model/fields";
import { replicaCounts } from "../../../../../../provider/model/kubernetes-objects";
import type { Plan } from "../../../../../../provider/model/plan";
import type { Request } from "../../../../../../provider/model/request";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { type KubernetesApi, PortError } from "../../../../../../provider/ports";
import {
  recordBaseline,
  requireRecovery,
} from "../../../../../../provider/run/cluster/workloads/workload-baseline";
import type { Defect } from "../../../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../../../simulator/cluster/defects/inject-defect";
import { simulate } from "../../../../../simulation/simulate";
import { countWorkloadReads } from "../../../../../simulation/workload-reads";
import { assertLike } from "../../../../../support/assert-like";
import { readsFrom } from "../../../../../support/pods";

const small = { controlPlanes: 3, workers: 2, kubernetesVersion: "1.35.1" } as const;
const node = "demo-worker-1";

describe("a node whose pods or resources do not recover", () => {
  const defects: readonly (readonly [Defect, RegExp, string])[] = [
    [
      { kind: "plugin-crashes", talosVersion: "1.13.0" },
      /Waited 10 min [^]*Still missing: demo-control-plane-\d: DaemonSet kube-system\/network-plugin: pod network-plugin-\w+ is not ready(?![^]*brokenPods)[^]*Code: NODE_HAS_LESS$/,
      "a network plugin that crashes on each upgraded node",
    ],
    [
      { kind: "gpu-not-found", node: "demo-control-plane-2", talosVersion: "1.13.0" },
      /Still missing: demo-control-plane-2: nvidia\.com\/gpu: 0 of 1[^]*pulumi config set varyingResources '\["nvidia\.com\/gpu"\]'[^]*kubectl annotate node demo-control-plane-2 talos-upgrade/,
      "a GPU that is not found",
    ],
  ];
  for (const [defect, expected, title] of defects) {
    it(`blocks the next node, also in the following run: ${title}`, async () => {
      const simulation = simulate({ sim: small, request: { rollbackOnFailure: false } });
      const { sim } = simulation;
      injectDefect(sim, defect);
      const upgraded = () => sim.log.filter(({ action }) => action === "upgrade").length;
      const first = await simulation.start().run();
      assert.match(first.kind === "failed" ? first.error.message : "done", expected);
      const soFar = upgraded();
      assert.ok(soFar <= 3);
      const second = await simulation.start().run();
      assert.match(second.kind === "failed" ? second.error.message : "done", expected);
      assert.equal(upgraded(), soFar);
    });
  }

  it("is offered brokenPods only for pods that fail during a soak period on a node that was not upgraded", async () => {
    const { sim, start, settle } = simulate({ sim: small, request: { rollbackOnFailure: false } });
    injectDefect(sim, { kind: "plugin-crashes", talosVersion: "1.13.0" });
    const { hop } = await start().run();
    const run = await start().begin();
    const nodes = run.snapshot.nodes.map(({ name }) => name);
    await settle(recordBaseline(run, nodes));
    await assert.rejects(
      settle(requireRecovery(run, nodes, "SOAK_FAILED")),
      /pulumi config set brokenPods app=network-plugin/,
    );
    run.hopRecord.replace(hop ?? assert.fail());
    await assert.rejects(
      settle(requireRecovery(run, nodes, "SOAK_FAILED")),
      /^(?![^]*brokenPods)[^]*Code: SOAK_FAILED/,
    );
  });

  it("continues if brokenPods selects the pods", async () => {
    const simulation = simulate({
      sim: small,
      request: { brokenPods: { matchLabels: { app: "network-plugin" } } },
    });
    injectDefect(simulation.sim, { kind: "plugin-crashes", talosVersion: "1.13.0" });
    const result = await simulation.start().run();
    assert.equal(result.kind, "done", result.kind === "failed" ? result.error.message : "");
  });
});

describe("recordBaseline", () => {
  it("keeps what an earlier upgrade lost; for a node that fell back, only on its retry", async () => {
    const { start, settle } = simulate({ sim: small });
    const run = await start().begin();
    const annotation = JSON.stringify({ ready: {}, resources: { "nvidia.com/gpu": 2 } });
    await settle(run.ports.kubernetes.annotateNode(node, { [baselineAnnotation]: annotation }));
    const fallback = { node, kind: "lost-extensions", image: "", bootId: "" } as const;
    const nodes = run.snapshot.nodes.map((each) => ({ ...each, fallback }));
    const withFallback = { ...run, snapshot: { ...run.snapshot, nodes } };
    const gpus = async (of: typeof run, isRetry = false) => {
      await settle(recordBaseline(of, [node], { isRetry }));
      return run.progress.workloadBaselines.get(node)?.resources["nvidia.com/gpu"];
    };
    assert.deepEqual(
      [await gpus(run), await gpus(withFallback), await gpus(withFallback, true)],
      [2, undefined, 2],
    );
  });
});

describe("requireRecovery", () => {
  const ready = (status: string): Fields => ({
    phase: "Running",
    conditions: [{ type: "Ready", status }],
  });
  const podOf = (kind: string, status = ready("True"), more: Fields = {}): Fields => ({
    metadata: {
      namespace: "a",
      name: `${kind}-1`,
      ownerReferences: [{ kind, name: "x", controller: true }],
    },
    spec: { nodeName: node },
    status,
    ...more,
  });

  interface Seen {
    readonly pods?: readonly Fields[];
    readonly allocatable?: Fields;
    readonly workload?: { readonly desired: number; readonly ready: number } | undefined;
    readonly daemonSet?: Fields;
  }

  /** What is reported as missing after the cluster changed from `before` to `after`; undefined if nothing. */
  async function missing(before: Seen, after: Seen): Promise<string | undefined> {
    const { start, settle } = simulate();
    const run = await start().begin();
    let seen = before;
    const kubernetes: KubernetesApi = {
      ...run.ports.kubernetes,
      ...readsFrom(({ kind }) => {
        if (kind === "Pod") return Promise.resolve(seen.pods ?? []);
        if (kind === "DaemonSet")
          return Promise.resolve([{ metadata: { name: "x" }, status: seen.daemonSet }]);
        const status = { allocatable: seen.allocatable };
        return Promise.resolve([{ metadata: { name: node }, status }]);
      }),
      workload: () => Promise.resolve(seen.workload),
    };
    const changed = { ...run, ports: { ...run.ports, kubernetes } };
    await settle(recordBaseline(changed, [node], { withReplicas: true }));
    seen = after;
    return settle(requireRecovery(changed, [node])).then(
      () => undefined,
      (error: Error) => /Still missing: demo-worker-1: (.*)\.$/m.exec(error.message)?.[1],
    );
  }

  const crashing = {
    ...ready("False"),
    containerStatuses: [{ state: { waiting: { reason: "CrashLoopBackOff" } } }],
  };
  const twoReady = (kind: string) =>
    [1, 2].map(() => podOf(kind, ready("True"), { spec: { nodeName: "demo-worker-2" } }));
  const set = { desired: 3, ready: 3 };
  const short = { desired: 3, ready: 2 };
  const nodeSelectorTerms = [{ matchFields: [{ key: "metadata.name", values: [node] }] }];
  const unscheduled = {
    affinity: {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
    },
  };
  const cases: readonly (readonly [string, Seen, Seen, string | undefined])[] = [
    [
      "a DaemonSet's pod that crashes",
      { pods: [podOf("DaemonSet")], workload: set },
      { pods: [podOf("DaemonSet", crashing)], workload: short },
      "DaemonSet a/x: pod DaemonSet-1 is not ready (CrashLoopBackOff)",
    ],
    [
      "a DaemonSet's pod that cannot be scheduled",
      { pods: [podOf("DaemonSet")], workload: set },
      { pods: [podOf("DaemonSet", ready("False"), { spec: unscheduled })], workload: short },
      "DaemonSet a/x: pod DaemonSet-1 is not ready (Running)",
    ],
    [
      "a DaemonSet's pod that is not recreated",
      { pods: [podOf("DaemonSet")], workload: set },
      { workload: short, daemonSet: { currentNumberScheduled: 2, desiredNumberScheduled: 3 } },
      "DaemonSet a/x: … no pod …",
    ],
    [
      "a DaemonSet's pod that was not ready before",
      { pods: [podOf("DaemonSet", crashing)], workload: short },
      { pods: [podOf("DaemonSet", crashing)], workload: short },
      undefined,
    ],
    [
      "a DaemonSet that was removed",
      { pods: [podOf("DaemonSet")], workload: set },
      { workload: undefined },
      undefined,
    ],
    [
      "a DaemonSet that no longer targets the node, and is unready elsewhere",
      { pods: [podOf("DaemonSet")], workload: set },
      {
        workload: { desired: 2, ready: 1 },
        daemonSet: { currentNumberScheduled: 2, desiredNumberScheduled: 2 },
      },
      undefined,
    ],
    [
      "a replica that is not ready on its new node",
      { pods: [podOf("ReplicaSet")], workload: set },
      {
        pods: [
          ...twoReady("ReplicaSet"),
          podOf("ReplicaSet", crashing, { spec: { nodeName: "demo-worker-2" } }),
        ],
        workload: short,
      },
      "ReplicaSet a/x: 2 of 3 replicas are ready, pod ReplicaSet-1 is not ready (CrashLoopBackOff)",
    ],
    [
      "replicas that were missing before",
      { pods: [podOf("StatefulSet")], workload: short },
      { pods: twoReady("StatefulSet"), workload: short },
      undefined,
    ],
    [
      "a workload that was scaled down",
      { pods: [podOf("StatefulSet")], workload: set },
      { workload: { desired: 0, ready: 0 } },
      undefined,
    ],
    [
      "a static pod",
      { pods: [podOf("Node")] },
      { pods: [podOf("Node", ready("False"))] },
      "Pod a/Node-1: pod Node-1 is not ready (Running)",
    ],
    ["a pod of a Job", { pods: [podOf("Job")] }, { pods: [podOf("Job", crashing)] }, undefined],
    ["a bare pod that has left", { pods: [podOf("Node")] }, {}, undefined],
    [
      "devices and huge pages",
      { allocatable: { "nvidia.com/gpu": "2", "hugepages-2Mi": "1Gi" } },
      { allocatable: { "nvidia.com/gpu": "1" } },
      "nvidia.com/gpu: 1 of 2, hugepages-2Mi: 0 of 1073741824",
    ],
    [
      "resources that vary with the system",
      { allocatable: { cpu: "3950m", memory: "8Gi", "attachable-volumes-aws-ebs": "25" } },
      { allocatable: { cpu: "3900m", memory: "7900Mi" } },
      undefined,
    ],
  ];
  for (const [title, before, after, expected] of cases) {
    it(`${expected === undefined ? "ignores" : "reports"} ${title}`, async () => {
      assertLike(await missing(before, after), expected);
    });
  }
});

describe("workloads across rollouts and operators", () => {
  /** Pods, owners and what else the API lists. A workload's numbers come from its object. */
  type Objects = readonly Fields[];

  const owned = (owner: string): Fields => {
    const [kind, name, apiVersion = "apps/v1"] = owner.split(" ");
    return { ownerReferences: [{ apiVersion, kind, name, controller: true }] };
  };
  const object = (kind: string, name: string, spec: Fields = {}, more: Fields = {}): Fields => ({
    kind,
    spec,
    ...more,
    metadata: { namespace: "a", name, ...fieldsOf(more["metadata"]) },
  });
  const pod = (name: string, owner = "", state = "Ready", spec: Fields = {}): Fields => {
    const conditions = [{ type: "Ready", status: state === "Ready" ? "True" : "False" }];
    const status = { phase: state === "Ready" ? "Running" : state, conditions };
    const metadata = owner === "" ? {} : owned(owner);
    return object("Pod", name, { nodeName: node, ...spec }, { metadata, status });
  };
  const pods = (count: number, owner: string, state = "Ready"): Objects =>
    Array.from({ length: count }, (_, at) => pod(`${state}-${at}`, owner, state));
  const readyElsewhere = (count: number, owner: string): Objects =>
    Array.from({ length: count }, (_, at) =>
      pod(`other-${at}`, owner, "Ready", { nodeName: "demo-worker-2" }),
    );
  const nodeWith = (allocatable: Fields = {}, annotations: Fields = {}): Fields =>
    object("Node", node, {}, { metadata: { annotations }, status: { allocatable } });
  const deleted = object("Node", "another");

  const replicaSets = (owner: string): Objects =>
    ["old", "new"].map((name) => object("ReplicaSet", name, {}, { metadata: owned(owner) }));
  const workload = (kind: string, replicas: number, ready: number, more: Fields = {}): Fields => {
    const counts =
      kind === "DaemonSet"
        ? { desiredNumberScheduled: replicas, numberReady: ready }
        : { readyReplicas: ready };
    return object(
      kind,
      "web",
      { replicas, ...more },
      { status: { ...counts, ...fieldsOf(more["status"]) } },
    );
  };
  const deployment = (replicas: number, ready: number, more: Fields = {}): Objects => [
    workload("Deployment", replicas, ready, more),
    ...replicaSets("Deployment web"),
  ];
  const [oldSet, newSet] = ["ReplicaSet old", "ReplicaSet new"];
  const rollout = [
    object("Rollout", "web", { replicas: 2 }),
    ...replicaSets("Rollout web argoproj.io/v1alpha1"),
  ];
  const database = "Cluster db postgresql.cnpg.io/v1";
  const cluster = (instances: number, annotations: Fields = {}): Fields =>
    object("Cluster", "db", { instances }, { metadata: { annotations } });
  const kafka = "StrimziPodSet kafka core.strimzi.io/v1beta2";
  const vm = "VirtualMachineInstance vm kubevirt.io/v1";
  const manager = "InstanceManager im longhorn.io/v1beta2";
  const never = { restartPolicy: "Never" };
  const stored = (ready: Fields): Fields =>
    nodeWith({}, { [baselineAnnotation]: JSON.stringify({ ready, resources: {} }) });

  interface Options {
    readonly request?: Partial<Request>;
    readonly forbidden?: string;
    readonly nodes?: readonly string[];
    /** The plan rolls these nodes back. */
    readonly rollsBack?: readonly string[];
    /** The state of the cluster after 40 minutes. */
    readonly later?: Objects;
  }

  /** The error code after the cluster has gone from one state to the other; undefined if the wait passes. */
  async function outcome(before: Objects, after: Objects, options: Options = {}) {
    const { start, settle, clock } = simulate({ request: options.request ?? {} });
    const run = await start().begin();
    let live = before;
    const list = (kind: string): Objects =>
      (clock.now() < 40 * 60_000 ? live : (options.later ?? live)).filter(
        (each) => each["kind"] === kind,
      );
    const kubernetes: KubernetesApi = {
      ...run.ports.kubernetes,
      ...readsFrom(({ kind }) =>
        kind === options.forbidden
          ? Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }))
          : Promise.resolve(kind === "Node" && list(kind).length === 0 ? [nodeWith()] : list(kind)),
      ),
      workload: (kind, _, name) => {
        const found = list(kind).find(({ metadata }) => fieldsOf(metadata)["name"] === name);
        return Promise.resolve(found && replicaCounts(kind, found));
      },
    };
    const changed = { ...run, ports: { ...run.ports, kubernetes } };
    const { rollsBack } = options;
    if (rollsBack !== undefined) {
      const changes = rollsBack.map((name) => ({ node: name, from: "1.13.0", to: "1.12.0" }));
      const hops = [{ kind: "talos", to: "1.12.0", changes }] as unknown as Plan["hops"];
      changed.planned = { ...run.planned, plan: { ...run.planned.plan, hops } };
    }
    await settle(recordBaseline(changed, [node], { withReplicas: true, isRetry: true }));
    live = after;
    return settle(requireRecovery(changed, options.nodes ?? [node])).then(
      () => undefined,
      (error: UpgradeError) => error.code,
    );
  }

  const [down, fewer] = ["LAST_REPLICA_NOT_BACK", "NODE_HAS_LESS"];
  const four = [...deployment(4, 4), ...pods(4, oldSet)];
  const statefulSet = [workload("StatefulSet", 3, 3), ...pods(3, "StatefulSet web")];
  const otherMembers = readyElsewhere(2, "StatefulSet web");
  const updating = { status: { currentRevision: "1", updateRevision: "2" } };
  const daemonSet = [workload("DaemonSet", 9, 9), ...pods(1, "DaemonSet web")];
  const daemonSetWith = (ready: number, updatedNumberScheduled: number): Objects => [
    workload("DaemonSet", 9, ready, {
      status: { updatedNumberScheduled, currentNumberScheduled: 9 },
    }),
    ...pods(1, "DaemonSet web", "Pending"),
  ];
  const manyNodes = { nodes: [node, "demo-worker-2"] };
  /** With `restarts`, each read of its status shows one more. */
  const member = (state: Fields, { restarts = false } = {}): Objects => {
    let count = 0;
    const container = {
      state,
      get restartCount() {
        return restarts ? (count += 1) : 0;
      },
    };
    const status = { phase: "Running", containerStatuses: [container] };
    return [
      workload("StatefulSet", 3, 2),
      ...otherMembers,
      { ...pod("web-0", "StatefulSet web"), status },
    ];
  };
  const cloning = [
    object("Job", "join", {}, { metadata: owned(database) }),
    {
      ...pod("join", "Job join batch/v1"),
      status: { phase: "Running", containerStatuses: [{ state: { running: {} } }] },
    },
  ];
  const podSet = object(
    "StrimziPodSet",
    "kafka",
    {},
    {
      metadata: {
        ownerReferences: [{ apiVersion: "kafka.strimzi.io/v1", kind: "Kafka", name: "k" }],
      },
    },
  );
  const brokers = (state: string, members = pods(1, kafka)): Objects => [
    object("Kafka", "k", {}, { status: { state } }),
    podSet,
    ...members,
  ];
  const [healthy, failed] = [brokers("Ready"), brokers("Failed")];
  const health = { "Kafka a/k kafka.strimzi.io/v1": ["status.state"] };
  const failedSince = [
    nodeWith({}, { [baselineAnnotation]: JSON.stringify({ health }) }),
    ...failed,
  ];
  const elsewhere = pod("b", kafka, "Pending", { nodeName: "demo-worker-2" });
  const failedElsewhere = brokers("Failed", [...pods(1, kafka), elsewhere]);
  const rollback = { rollsBack: [node, "demo-worker-2"] };
  const cases: readonly (readonly [string, Objects, Objects, (string | undefined)?, Options?])[] = [
    [
      "a pod that runs unready for 40 minutes",
      statefulSet,
      member({ running: {} }),
      undefined,
      { later: statefulSet },
    ],
    ["a pod that runs unready for good", statefulSet, member({ running: {} }), fewer],
    [
      "a pod that crashes for 40 minutes",
      statefulSet,
      member({ waiting: { reason: "CrashLoopBackOff" } }),
      fewer,
      { later: statefulSet },
    ],
    [
      "a pod that runs between its crashes for 40 minutes",
      statefulSet,
      member({ running: {} }, { restarts: true }),
      fewer,
      { later: statefulSet },
    ],
    [
      "an operator's Job that clones a replica for 40 minutes",
      pods(2, database),
      [cluster(2), ...pods(1, database), ...cloning],
      undefined,
      { later: pods(2, database) },
    ],
    [
      "an operator that does not replace a replica for 40 minutes",
      pods(2, database),
      [cluster(2), ...pods(1, database)],
      fewer,
      { later: pods(2, database) },
    ],
    ["an owner's owner that stays unhealthy", healthy, failed, fewer],
    ["an owner that recovers after 40 minutes", healthy, failed, undefined, { later: healthy }],
    ["an owner that was unhealthy before", failed, failed],
    ["an owner that may not be read", healthy, failed, undefined, { forbidden: "Kafka" }],
    ["an owner that was scaled to zero", healthy, brokers("Stopped", [])],
    ["an owner that an earlier run left unhealthy", failedSince, failed, fewer],
    ["that owner, early in a rollback", failedSince, failed, undefined, rollback],
    ["that owner, at the end of a rollback", failedSince, failed, fewer, { rollsBack: [node] }],
    ["an owner that a rollback itself disrupts", healthy, failed, fewer, rollback],
    [
      "an owner whose pod is on a node yet to be rolled back",
      healthy,
      failedElsewhere,
      undefined,
      rollback,
    ],
    [
      "a status that still counts an evicted member",
      statefulSet,
      [workload("StatefulSet", 3, 3), ...otherMembers],
      fewer,
    ],
    ["a finished rollout", four, [...deployment(4, 4), ...pods(4, newSet)]],
    [
      "a rollout that left no ready pod",
      four,
      [...deployment(4, 0), ...pods(4, newSet, "Pending")],
      down,
    ],
    [
      "a rollout stuck within maxUnavailable",
      four,
      [...deployment(4, 3), ...pods(3, oldSet), ...pods(2, newSet, "Pending")],
    ],
    [
      "a rollout beyond maxUnavailable",
      four,
      [...deployment(4, 2), ...pods(2, oldSet), ...pods(2, newSet, "Pending")],
      fewer,
    ],
    [
      "a rollout that allows no unavailable pod",
      four,
      [
        ...deployment(4, 3, { strategy: { rollingUpdate: { maxUnavailable: 0 } } }),
        ...pods(3, oldSet),
        ...pods(2, newSet, "Pending"),
      ],
      fewer,
    ],
    [
      "a lost replica without a rollout",
      four,
      [...deployment(4, 3), ...pods(3, oldSet), ...pods(1, oldSet, "Pending")],
      fewer,
    ],
    [
      "surge pods that are gone",
      [...deployment(4, 5), ...pods(5, oldSet)],
      [...deployment(6, 4), ...pods(4, newSet)],
    ],
    ["an autoscaler that scaled down", four, [...deployment(2, 2), ...pods(2, oldSet)]],
    [
      "an autoscaler that scaled up without room",
      four,
      [...deployment(9, 4), ...pods(4, oldSet), ...pods(5, oldSet, "Pending")],
    ],
    [
      "a replica that was Pending before",
      [...deployment(2, 1), ...pods(1, oldSet)],
      [...deployment(2, 1), ...readyElsewhere(1, oldSet), ...pods(1, oldSet, "Pending")],
    ],
    [
      "an Argo Rollout that was promoted",
      [...rollout, ...pods(4, oldSet)],
      [...rollout, ...pods(2, newSet)],
    ],
    [
      "an Argo Rollout without a ready pod",
      [...rollout, ...pods(2, oldSet)],
      [...rollout, ...pods(2, newSet, "Pending")],
      down,
    ],
    [
      "a StatefulSet that is replacing a pod",
      statefulSet,
      [workload("StatefulSet", 3, 2, updating), ...otherMembers],
    ],
    [
      "a StatefulSet with two revisions that replaces no pod",
      statefulSet,
      [
        workload("StatefulSet", 3, 2, { ...updating, updateStrategy: { type: "OnDelete" } }),
        ...otherMembers,
      ],
      fewer,
    ],
    ["a rolling DaemonSet, over many nodes", daemonSet, daemonSetWith(8, 4), undefined, manyNodes],
    ["a rolling DaemonSet that lost more pods", daemonSet, daemonSetWith(7, 4), fewer, manyNodes],
    [
      "a DaemonSet that is not rolling, over many nodes",
      daemonSet,
      daemonSetWith(8, 9),
      fewer,
      manyNodes,
    ],
    ["a rolling DaemonSet on the upgraded node", daemonSet, daemonSetWith(8, 4), fewer],
    [
      "a database instance under a new name",
      [pod("db-1", database)],
      [cluster(1), pod("db-2", database)],
    ],
    [
      "a database instance that is not recreated",
      pods(3, database),
      [cluster(3), ...pods(2, database)],
      fewer,
    ],
    ["a database that was scaled down", pods(3, database), [cluster(2), ...pods(2, database)]],
    ["a hibernated database", pods(3, database), [cluster(3, { "cnpg.io/hibernation": "on" })]],
    ["a deleted database", pods(3, database), []],
    [
      "a recovered database that may not be read",
      pods(3, database),
      pods(2, database),
      undefined,
      { forbidden: "Cluster" },
    ],
    [
      "a Pending database that may not be read",
      pods(1, database),
      pods(1, database, "Pending"),
      down,
      { forbidden: "Cluster" },
    ],
    [
      "a broker that is not recreated",
      pods(2, kafka),
      [object("StrimziPodSet", "kafka", { pods: [{}, {}] }), ...pods(1, kafka)],
      fewer,
    ],
    [
      "a migrated VM",
      [pod("vm-a", vm, "Ready", never)],
      [pod("vm-a", vm, "Succeeded", never), pod("vm-b", vm, "Ready", never)],
    ],
    [
      "a VM whose new pod stays Pending",
      [pod("vm-a", vm, "Ready", never)],
      [pod("vm-b", vm, "Pending", never)],
      down,
    ],
    ["a stopped VM", [pod("vm-a", vm, "Ready", never)], [pod("vm-a", vm, "Succeeded", never)]],
    [
      "an unready instance manager",
      [pod("im", manager, "Ready", never)],
      [pod("im", manager, "Running", never)],
      down,
    ],
    ...["TaskRun build tekton.dev/v1", ""].flatMap((owner) =>
      ["Never", "OnFailure"].map(
        (restartPolicy) =>
          [
            `a build pod of ${owner || "no owner"} with restartPolicy ${restartPolicy}`,
            [pod("build", owner, "Ready", { restartPolicy })],
            [pod("build", owner, "Running", { restartPolicy })],
          ] as const,
      ),
    ),
    ["an evicted bare pod", [pod("bare")], [pod("bare", "", "Failed")]],
    [
      "a deleted node whose pods moved",
      [...four, ...daemonSet],
      [deleted, ...deployment(4, 3), ...readyElsewhere(3, oldSet), ...daemonSetWith(8, 9)],
    ],
    ["a deleted node whose workload is down", four, [deleted, ...deployment(4, 0)], down],
    [
      "a ReplicaSet stored by an earlier release",
      [stored({ "ReplicaSet a/old": 2 })],
      deployment(2, 0),
      down,
    ],
    [
      "an operator's pod stored by an earlier release",
      [stored({ "Pod a/db-1": 1 })],
      [pod("db-1", database, "Pending")],
      fewer,
    ],
    ["a resource that Koordinator computes", [nodeWith({ "kubernetes.io/batch-cpu": "4100" })], []],
    [
      "a resource that is not named as varying",
      [nodeWith({ "example.org/spare": "9" })],
      [],
      fewer,
    ],
    [
      "a resource named in varyingResources",
      [nodeWith({ "example.org/spare": "9" })],
      [],
      undefined,
      { request: { varyingResources: ["example.org/spare"] } },
    ],
  ];
  for (const [title, before, after, code, options] of cases) {
    it(`${code === undefined ? "continues after" : "stops for"} ${title}`, async () => {
      assert.equal(await outcome(before, after, options), code);
    });
  }
});

describe("the reads of baselines and recovery", () => {
  const few = { nodes: 4, deployments: 4, namespaces: 1 };
  const many = { nodes: 40, deployments: 40, namespaces: 20 };

  it("lists each kind once for many nodes, whatever the number of workloads and namespaces", async () => {
    for (const size of [few, many]) {
      const { baselines, poll, degradedPoll, outcome } = await countWorkloadReads(size);
      // Nodes, pods, Deployments and their custom resources; ReplicaSets only to find the owners of pods.
      assert.deepEqual([baselines.requests, poll.requests, degradedPoll.requests], [5, 4, 5]);
      assert.equal(outcome, "SOAK_FAILED");
    }
  });

  it("reads the same for one node, whatever the size of the cluster", async () => {
    const { oneNode } = await countWorkloadReads({ nodes: 10, deployments: 10, namespaces: 1 });
    assert.deepEqual((await countWorkloadReads({ ...many, namespaces: 1 })).oneNode, oneNode);
  });

  const forbidden = {
    "in the whole cluster": /^\/apis\/[^/]+\/v1\/\w+$/,
    "at all": /\/deployments$/,
  };
  for (const [where, path] of Object.entries(forbidden))
    it(`finds missing replicas if Deployments may not be listed ${where}`, async () => {
      const { outcome } = await countWorkloadReads(few, (each) => path.test(each));
      assert.equal(outcome, "SOAK_FAILED");
    });
});
