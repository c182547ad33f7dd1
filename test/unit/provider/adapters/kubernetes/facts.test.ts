import assert from "node:assert/strict";
import { parse } from "yaml";
import {
  capacityOf,
  largestOf,
  nodeCapacityFacts,
  nodeFacts,
  pdbFacts,
  persistentVolumeFacts,
  placedPodFacts,
  podRequests,
  sumOf,
  zeroCapacity,
} from "../../../../../provider/adapters/kubernetes/facts";
import { rowsOf } from "../../../../support/rows-of";
import { podFacts } from "../../../../../provider/adapters/kubernetes/pod-facts";
import type { PodFacts } from "../../../../../provider/workloads/pod";
import { stallReason } from "../../../../../provider/workloads/failing-pods";

/** An object as the API server sends it, in YAML. */
const read = (yaml: string) => parse(yaml) as never;

describe("nodeFacts", () => {
  it("reads a control-plane node", () => {
    const node = read(`
      metadata:
        name: cp-1
        labels: { node-role.kubernetes.io/control-plane: "" }
        annotations: { talos.dev/cordoned: "true" }
      spec: { unschedulable: true }
      status:
        addresses:
          - { type: Hostname, address: cp-1 }
          - { type: ExternalIP, address: 203.0.113.7 }
          - { type: InternalIP, address: 10.5.0.2 }
          - { type: InternalIP, address: "fd00::2" }
        conditions: [{ type: MemoryPressure, status: "False" }, { type: Ready, status: "True" }]
        nodeInfo: { kubeletVersion: v1.35.0, systemUUID: 7a4a, bootID: b001, osImage: Talos (v1.13.0) }
    `);
    assert.deepEqual(nodeFacts(node), {
      name: "cp-1",
      addresses: ["10.5.0.2", "fd00::2", "203.0.113.7"],
      role: "controlplane",
      ready: true,
      unschedulable: true,
      kubeletVersion: "1.35.0",
      systemUuid: "7a4a",
      bootId: "b001",
      osImage: "Talos (v1.13.0)",
      labels: { "node-role.kubernetes.io/control-plane": "" },
      annotations: { "talos.dev/cordoned": "true" },
    });
  });

  const factsOf = (status: string) =>
    nodeFacts(read(`{ metadata: { name: w }, status: ${status} }`));

  it("defaults to a schedulable worker that is not ready", () => {
    const { role, ready, unschedulable } = factsOf("{ nodeInfo: { kubeletVersion: v1.35.0 } }");
    assert.deepEqual([role, ready, unschedulable], ["worker", false, false]);
    const unknown = factsOf("{ conditions: [{ type: Ready, status: Unknown }] }");
    assert.equal(unknown.ready, false);
  });

  // Columns: nodeInfo, kubelet version, OS image. KWOK creates Nodes without a version.
  const versions = rowsOf(`
    kubeletVersion: v1.31.2+k3s1         | 1.31.2     |
    kubeletVersion: v1.30.4-gke.1348000  | 1.30.4     |
    kubeletVersion: v1.35.0-rc.1         | 1.35.0-rc.1 |
    kubeletVersion: fake, osImage: ""    | 0.0.0      | the kubelet "fake"
                                         | 0.0.0      | no kubelet
  `);
  for (const [nodeInfo = "", version, system] of versions) {
    it(`reads { ${nodeInfo} }`, () => {
      const { kubeletVersion, osImage } = factsOf(`{ nodeInfo: { ${nodeInfo} } }`);
      assert.deepEqual([kubeletVersion, osImage], [version, system]);
    });
  }

  it("rejects a Talos node without a kubelet version", () => {
    assert.throws(
      () => factsOf('{ nodeInfo: { kubeletVersion: "", osImage: Talos (v1.13.0) } }'),
      /node w: "" .*kubelet version/,
    );
  });
});

describe("podFacts", () => {
  const owner = (kind: string) => `ownerReferences: [{ kind: ${kind}, name: a, controller: true }]`;
  for (const [title, metadata, restartPolicy, expected] of [
    ["a pod of a Job", owner("Job"), "OnFailure", true],
    ["a CI job without an owner", "", "Never", true],
    ["a pod of a pipeline", owner("TaskRun"), "Never", true],
    ["a pod of kubectl run", "labels: { run: a }", "Never", undefined],
    ["a server without an owner", "", "Always", undefined],
  ] as const)
    it(`${expected ? "expects" : "does not expect"} ${title} to run to completion`, () => {
      const spec = `restartPolicy: ${restartPolicy}, containers: [{}]`;
      const pod = read(`{ metadata: { name: a, ${metadata} }, spec: { ${spec} } }`);
      assert.equal(podFacts(pod).runsToCompletion, expected);
    });

  for (const [status, expected] of [
    [
      'conditions: [{ type: PodScheduled, status: "False", reason: Unschedulable }]',
      "Unschedulable",
    ],
    [
      "containerStatuses: [{ state: { waiting: { reason: CrashLoopBackOff } } }]",
      "CrashLoopBackOff",
    ],
    ["initContainerStatuses: [{ state: { waiting: { reason: ErrImagePull } } }]", "ErrImagePull"],
    ["containerStatuses: [{ state: { waiting: { reason: ContainerCreating } } }]", undefined],
  ] as const)
    it(`reports ${expected ?? "no reason"} as why a pod is stalled`, () => {
      assert.equal(stallReason(podFacts(read(`status: { ${status} }`))), expected);
    });

  it("reads a terminating ReplicaSet pod with local data", () => {
    const pod = read(`
      metadata:
        namespace: default
        name: web-1
        uid: u1
        labels: { app: web }
        finalizers: [example.org/wait]
        deletionTimestamp: 2026-01-01T00:00:00Z
        ownerReferences: [{ kind: Other, name: o }, { kind: ReplicaSet, name: web, controller: true }]
      spec:
        nodeName: w-1
        containers: [{ name: a, image: "a:1" }, { name: b, image: "b:2" }]
        volumes: [{ name: c, configMap: {} }, { name: e, emptyDir: {} }]
      status: { phase: Running, conditions: [{ type: Ready, status: "True" }] }
    `);
    assert.deepEqual(podFacts(pod), {
      namespace: "default",
      name: "web-1",
      uid: "u1",
      containers: [],
      node: "w-1",
      labels: { app: "web" },
      images: ["a:1", "b:2"],
      phase: "Running",
      ready: true,
      isMirror: false,
      controller: { kind: "ReplicaSet", name: "web" },
      hasLocalData: true,
      terminating: true,
      finalizers: ["example.org/wait"],
      toleratesCordon: false,
    });
  });

  const tolerations = rowsOf(`
    operator: Exists                                                 | true
    operator: Exists, effect: NoSchedule                             | true
    operator: Exists, key: node.kubernetes.io/unschedulable          | true
    key: node.kubernetes.io/unschedulable, effect: NoSchedule        | true
    key: node.kubernetes.io/unschedulable, value: another            | false
    operator: Exists, effect: NoExecute                              | false
    operator: Exists, key: node-role.kubernetes.io/control-plane     | false
  `);
  for (const [toleration = "", expected] of tolerations) {
    it(`{ ${toleration} } ${expected === "true" ? "tolerates" : "does not tolerate"} a cordon`, () => {
      const pod = read(`{ spec: { containers: [], tolerations: [{ ${toleration} }] } }`);
      assert.equal(String(podFacts(pod).toleratesCordon), expected);
    });
  }

  it("recognizes a mirror pod by its annotation, and a bare pod", () => {
    const facts = podFacts(
      read("metadata: { annotations: { kubernetes.io/config.mirror: hash } }"),
    );
    assert.deepEqual(
      [facts.isMirror, facts.controller, facts.hasLocalData],
      [true, undefined, false],
    );
  });
});

describe("pdbFacts", () => {
  const metadata = "metadata: { namespace: default, name: web, labels: { app: web } }";
  const selector = "selector: { matchLabels: { app: web } }";
  const pod = (name: string, change: Partial<PodFacts> = {}): PodFacts => ({
    ...podFacts(read(metadata)),
    name,
    phase: "Running",
    ...change,
  });

  it("does not expect finished pods, which the controller counts for an integer minAvailable", () => {
    const pods = [pod("web-1"), pod("failed", { phase: "Failed" })];
    const expected = (minAvailable: string) =>
      pdbFacts(
        read(
          `{ ${metadata}, spec: { ${selector}, minAvailable: ${minAvailable} }, status: { expectedPods: 2 } }`,
        ),
        pods,
      ).expectedPods;
    assert.deepEqual([expected("1"), expected("50%")], [1, 2]);
  });

  it("lists the covered pods in its namespace", () => {
    const pods = [
      pod("web-1"),
      pod("web-2", { namespace: "other" }),
      pod("api", { labels: { app: "api" } }),
      // Eviction ignores the PDB for these (Kubernetes pkg/registry/core/pod/storage/eviction.go).
      pod("pending", { phase: "Pending" }),
      pod("done", { phase: "Succeeded" }),
      pod("failed", { phase: "Failed" }),
      pod("leaving", { terminating: true }),
    ];
    const status = { disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 3 };
    const pdb = read(
      `{ ${metadata}, spec: { ${selector}, maxUnavailable: 2 }, status: ${JSON.stringify(status)} }`,
    );
    assert.deepEqual(pdbFacts(pdb, pods), {
      namespace: "default",
      name: "web",
      pods: ["web-1"],
      unreadyPods: [pod("web-1"), pod("pending", { phase: "Pending" })],
      ...status,
      evictsUnreadyPods: true,
      controller: undefined,
    });
  });

  // Columns: policy, healthy pods, desired pods, result (Kubernetes pkg/registry/core/pod/storage/eviction.go).
  const policies = rowsOf(`
                    | 2 | 2 | true
    IfHealthyBudget | 1 | 2 | false
    AlwaysAllow     | 1 | 2 | true
                    | 0 | 0 | false
  `);
  for (const [policy = "", healthy = "", desired = "", expected] of policies) {
    it(`allows evicting an unready pod with ${policy || "no policy"}, ${healthy} of ${desired}: ${expected}`, () => {
      const spec = policy === "" ? "{}" : `{ unhealthyPodEvictionPolicy: ${policy} }`;
      const status = `{ currentHealthy: ${healthy}, desiredHealthy: ${desired} }`;
      const { evictsUnreadyPods } = pdbFacts(read(`{ spec: ${spec}, status: ${status} }`), []);
      assert.equal(String(evictsUnreadyPods), expected);
    });
  }

  it("has no limit only if it sets neither, also not to zero", () => {
    const specs = ["{}", "{ minAvailable: 0 }", "{ maxUnavailable: 0 }"];
    assert.deepEqual(
      specs.map((spec) => pdbFacts(read(`spec: ${spec}`), []).hasNoLimit),
      [true, undefined, undefined],
    );
  });

  it("reports its controller", () => {
    const owner = "{ kind: CephCluster, name: rook, controller: true }";
    const { controller } = pdbFacts(read(`metadata: { ownerReferences: [${owner}] }`), []);
    assert.deepEqual(controller, { kind: "CephCluster", name: "rook" });
  });

  it("allows no disruptions without a status", () => {
    const facts = pdbFacts(read(`{ ${metadata}, spec: { selector: {} } }`), [pod("any")]);
    assert.deepEqual([facts.disruptionsAllowed, facts.pods], [0, ["any"]]);
  });
});

describe("placedPodFacts", () => {
  it("reads the scheduling constraints", () => {
    const facts = placedPodFacts(
      read(`
        metadata: { name: db-0, namespace: data }
        spec:
          nodeName: w-1
          containers: [{ name: db, resources: { requests: { cpu: "1" } } }]
          terminationGracePeriodSeconds: 120
          nodeSelector: { disk: ssd }
          tolerations: [{ key: dedicated, operator: Exists }, { operator: Exists }]
          volumes:
            - { name: data, persistentVolumeClaim: { claimName: data-db-0 } }
            - { name: scratch, ephemeral: {} }
            - { name: empty, emptyDir: {} }
      `),
    );
    assert.equal(facts.node, "w-1");
    assert.deepEqual(facts.requests, { cpuMillis: 1000, memoryBytes: 0 });
    assert.equal(facts.gracePeriodSeconds, 120);
    assert.deepEqual(facts.claims, ["data-db-0"]);
    assert.deepEqual(facts.nodeSelector, { disk: "ssd" });
    assert.deepEqual(facts.tolerations, [
      { key: "dedicated", operator: "Exists" },
      { operator: "Exists" },
    ]);
    assert.equal(facts.hasLocalData, true);
  });

  it("defaults the grace period to 30 s", () => {
    const facts = placedPodFacts(read("spec: { containers: [] }"));
    assert.equal(facts.gracePeriodSeconds, 30);
    assert.deepEqual([facts.claims, facts.nodeSelector, facts.tolerations], [[], {}, []]);
  });
});

describe("nodeCapacityFacts", () => {
  it("reads allocatable resources and blocking taints", () => {
    const node = read(`
      metadata: { name: w-1, labels: { zone: a }, annotations: { a/b: c } }
      spec:
        unschedulable: true
        taints: [{ key: a, effect: NoSchedule }, { key: b, effect: NoExecute }, { key: c, effect: PreferNoSchedule }]
      status: { allocatable: { cpu: "2", memory: 1Gi } }
    `);
    assert.deepEqual(nodeCapacityFacts(node), {
      node: "w-1",
      allocatable: { cpuMillis: 2000, memoryBytes: 2 ** 30 },
      labels: { zone: "a" },
      annotations: { "a/b": "c" },
      unschedulable: true,
      taints: [
        { key: "a", effect: "NoSchedule" },
        { key: "b", effect: "NoExecute" },
      ],
    });
  });
});

describe("persistentVolumeFacts", () => {
  // Columns: title, node selector terms (key, operator, values), matching nodes.
  const rows = rowsOf(`
    the nodes of a local volume       | kubernetes.io/hostname In w-2,w-1     | w-1 w-2
    the nodes of TopoLVM              | topology.topolvm.io/node In w-1       | w-1
    the nodes of OpenEBS              | openebs.io/nodename In w-1            | w-1
    nodes by field and by label       | metadata.name In w-3; kubernetes.io/hostname In w-1 | w-1 w-3
    any node of a zone                | topology.kubernetes.io/zone In a      | any
    any where one term names none     | kubernetes.io/hostname In w-1; topology.kubernetes.io/zone In a | any
    any where a node is excluded      | kubernetes.io/hostname NotIn w-1      | any
  `);
  for (const [title = "", terms = "", expected] of rows) {
    it(`names ${title}`, () => {
      const nodeSelectorTerms = terms.split("; ").map((term) => {
        const [key = "", operator = "", values = ""] = term.split(" ");
        const part = key === "metadata.name" ? "matchFields" : "matchExpressions";
        return { [part]: [{ key, operator, values: values.split(",") }] };
      });
      const spec = { nodeAffinity: { required: { nodeSelectorTerms } } };
      const { nodes } = persistentVolumeFacts({ metadata: { name: "pv" }, spec });
      assert.equal(nodes?.join(" ") ?? "any", expected);
    });
  }

  it("names its claim, if it has one", () => {
    const bound = read(
      "{ metadata: { name: pv }, spec: { claimRef: { namespace: data, name: c } } }",
    );
    const claim = { namespace: "data", name: "c" };
    assert.deepEqual(persistentVolumeFacts(bound), { name: "pv", claim, nodes: undefined });
    const unbound = persistentVolumeFacts(read("{ metadata: { name: nfs }, spec: {} }"));
    assert.deepEqual(unbound, { name: "nfs", claim: undefined, nodes: undefined });
  });
});

describe("capacityOf", () => {
  it("reads CPU in thousandths, memory in bytes, and rounds parts up", () => {
    for (const [list, cpuMillis, memoryBytes] of [
      [{ cpu: "3950m", memory: "8388608Ki" }, 3950, 8 * 2 ** 30],
      [undefined, 0, 0],
      [{ cpu: "100u" }, 1, 0],
      [{ cpu: "1.001" }, 1001, 0],
      [{ memory: "what?" }, 0, 0],
    ] as const)
      assert.deepEqual(capacityOf(list), { cpuMillis, memoryBytes }, JSON.stringify(list));
  });

  it("keeps all other resources by name", () => {
    const { other } = capacityOf({ cpu: "1", pods: "110", "hugepages-2Mi": "4Mi" });
    assert.deepEqual(other, { pods: 110, "hugepages-2Mi": 4 * 2 ** 20 });
  });
});

describe("sumOf and largestOf", () => {
  it("combine CPU and memory separately", () => {
    const left = { cpuMillis: 100, memoryBytes: 5 };
    const right = { cpuMillis: 20, memoryBytes: 7 };
    assert.deepEqual(sumOf([left, right]), { cpuMillis: 120, memoryBytes: 12 });
    assert.deepEqual(largestOf([left, right]), { cpuMillis: 100, memoryBytes: 7 });
    assert.deepEqual([sumOf([]), largestOf([])], [zeroCapacity, zeroCapacity]);
  });
});

// Kubernetes: staging/src/k8s.io/component-helpers/resource/helpers.go; its page "Init Containers".
describe("podRequests", () => {
  const containersOf = (cell = "") =>
    cell.split(" ").map((word) => {
      const [, sidecar, cpu = "", memory = "0"] = /^(sidecar:)?(\w+)\/?(\w+)?$/.exec(word) ?? [];
      const resources = { requests: { cpu, memory } };
      const restartPolicy = sidecar === undefined ? "Never" : "Always";
      return cpu === "none" ? { name: "c" } : { name: "c", resources, restartPolicy };
    });
  // Columns: title, containers, init containers, pod-level CPU, expected CPU and memory.
  const rows = rowsOf(`
    adds the containers                        | 100m/1Ki 50m/1Ki none | none                | | 150 2048
    takes the largest init container if higher | 100m                  | 300m 400m           | | 400 0
    takes the containers if higher              | 900m                  | 300m 400m           | | 900 0
    adds a sidecar to a later init container   | 100m                  | sidecar:200m 400m   | | 600 0
    adds a sidecar to the main containers      | 500m                  | sidecar:200m 400m   | | 700 0
    lets the pod's own request replace the sum | 100m/1Ki              | none                | 2 | 2000 1024
  `);
  for (const [title = "", containers, initContainers, cpu = "", expected] of rows) {
    it(title, () => {
      const spec = {
        containers: containersOf(containers),
        initContainers: containersOf(initContainers),
        resources: cpu === "" ? {} : { requests: { cpu } },
      };
      const { cpuMillis, memoryBytes } = podRequests(spec);
      assert.equal(`${cpuMillis} ${memoryBytes}`, expected);
      const withOverhead = podRequests({ ...spec, overhead: { cpu: "250m" } });
      assert.equal(withOverhead.cpuMillis, cpuMillis + 250);
    });
  }

  it("returns zero without a spec", () => {
    assert.deepEqual(podRequests(undefined), zeroCapacity);
  });
});
