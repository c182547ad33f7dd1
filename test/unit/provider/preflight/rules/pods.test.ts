import assert from "node:assert/strict";
import { defaultDrain } from "../../../../../provider/inputs/defaults";
import { render } from "../../../../../provider/errors/render";
import type { LabelSelector } from "../../../../../provider/model/kubernetes-objects";
import type { PlacedPodFacts } from "../../../../../provider/ports/inspection";
import {
  applicationEffects,
  evictedDespiteLeave,
  lastReplicas,
  localVolumes,
  longGracePeriods,
  insufficientCapacity,
  refusedPods,
  runningWork,
  migrationsWithoutTarget,
  unmovableApplications,
} from "../../../../../provider/preflight/rules/pods";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import {
  buildCapacity,
  buildPlacedPod,
  buildPlan,
  mebibyte,
} from "../../../../support/preflight-cluster";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import { buildPdbFacts } from "../../run/pods";

function nodesWithoutCapacity(pods: readonly PlacedPodFacts[], snapshot = buildSnapshot()) {
  return insufficientCapacity(buildFacts({ pods, snapshot })).map(({ node }) => node);
}

function podRequesting(name: string, cpuMillis: number, facts: Partial<PlacedPodFacts> = {}) {
  return buildPlacedPod(name, { requests: { cpuMillis, memoryBytes: mebibyte }, ...facts });
}

describe("rule insufficient-capacity", () => {
  it("accounts for the pods already on the other node", () => {
    const there = podRequesting("there", 2_000, { node: "demo-worker-2" });
    assert.deepEqual(nodesWithoutCapacity([podRequesting("here", 1_950), there]), []);
    assert.deepEqual(nodesWithoutCapacity([podRequesting("here", 1_951), there]), [
      "demo-worker-1",
      "demo-worker-2",
    ]);
  });

  it("sums the pods that are evicted together", () => {
    const two = [podRequesting("one", 2_000), podRequesting("two", 2_000)];
    assertLike(
      insufficientCapacity(buildFacts({ pods: two })).map(({ message }) => message),
      ["… 1 pod …: default/two."],
    );
  });

  it("ignores finished pods", () => {
    const finished = podRequesting("over", 3_950, { node: "demo-worker-2", phase: "Succeeded" });
    assert.deepEqual(nodesWithoutCapacity([podRequesting("here", 3_950), finished]), []);
  });

  it("respects the node selector", () => {
    const nodeSelector = { "kubernetes.io/hostname": "demo-worker-1" };
    assert.deepEqual(nodesWithoutCapacity([podRequesting("pinned", 1, { nodeSelector })]), [
      "demo-worker-1",
    ]);
  });

  it("uses tainted nodes only for pods that tolerate them", () => {
    const snapshot = buildSnapshot({ workers: 1 });
    const taint = "node-role.kubernetes.io/control-plane";
    assert.deepEqual(nodesWithoutCapacity([podRequesting("plain", 1)], snapshot), [
      "demo-worker-1",
    ]);
    assert.deepEqual(
      nodesWithoutCapacity([podRequesting("dns", 1, { tolerations: [{ key: taint }] })], snapshot),
      [],
    );
    assert.deepEqual(
      nodesWithoutCapacity(
        [podRequesting("agent", 1, { tolerations: [{ operator: "Exists" }] })],
        snapshot,
      ),
      [],
    );
    const onControlPlane = podRequesting("dns", 1, { node: "demo-control-plane-1" });
    assert.deepEqual(nodesWithoutCapacity([onControlPlane], snapshot), []);
  });

  it("does not use cordoned or NotReady nodes", () => {
    const notReady = withNode(buildSnapshot(), "demo-worker-2", { kubernetesReady: false });
    assert.deepEqual(nodesWithoutCapacity([podRequesting("here", 1)], notReady), ["demo-worker-1"]);
    const capacities = [
      buildCapacity("demo-worker-1"),
      buildCapacity("demo-worker-2", { unschedulable: true }),
    ];
    const facts = buildFacts({ pods: [podRequesting("here", 1)], capacities });
    assert.equal(insufficientCapacity(facts).length, 1);
  });

  it("ignores a replica that anti-affinity keeps off the node of another", () => {
    const term = { selector: {}, namespaces: ["default"], topologyKey: "kubernetes.io/hostname" };
    const replicas = ["demo-worker-1", "demo-worker-2"].map((node) =>
      podRequesting(`on-${node}`, 1, { node, placement: { antiAffinity: [term] } }),
    );
    assert.deepEqual(nodesWithoutCapacity(replicas), []);
  });

  it("ignores bare pods and pods with a local volume", () => {
    const bare = podRequesting("bare", 9_000, { controller: undefined });
    const bound = podRequesting("bound", 9_000, { claims: ["data"] });
    const claim = { namespace: "default", name: "data" };
    const persistentVolumes = [{ name: "pv", claim, nodes: ["demo-worker-1"] }];
    assert.deepEqual(
      insufficientCapacity(buildFacts({ pods: [bare, bound], persistentVolumes })),
      [],
    );
  });

  it("finds each of 500 nodes whose pods fit nowhere", () => {
    const snapshot = buildSnapshot({ workers: 500 });
    const pods = Array.from({ length: 500 * 30 }, (_, index) =>
      buildPlacedPod(`web-${index}`, {
        node: `demo-worker-${1 + (index % 500)}`,
        requests: { cpuMillis: 130, memoryBytes: mebibyte },
      }),
    );
    // 30 times 130m of 3950m: 50m are left on each, so that none of them fits anywhere.
    assert.equal(insufficientCapacity(buildFacts({ pods, snapshot })).length, 500);
  });
});

const pods = [buildPlacedPod("database", { claims: ["data"] })];
const claim = { namespace: "default", name: "data" };

function found(nodes: readonly string[] | undefined) {
  return localVolumes(buildFacts({ pods, persistentVolumes: [{ name: "pv", claim, nodes }] }));
}

describe("rule local-volumes", () => {
  it("warns of a volume that is on the drained node only", () => {
    assertLike(
      found(["demo-worker-1"]).map(({ node, message }) => [node, message]),
      [["demo-worker-1", "… volumes of default/database are …"]],
    );
  });

  it("ignores volumes that other nodes can access", () => {
    assert.deepEqual(found(undefined), []);
    assert.deepEqual(found(["demo-worker-1", "demo-worker-2"]), []);
    assert.deepEqual(found(["demo-worker-2"]), []);
  });

  it("matches claims only in the pod's namespace", () => {
    const volumes = [
      { name: "pv", claim: { ...claim, namespace: "other" }, nodes: ["demo-worker-1"] },
    ];
    assert.deepEqual(localVolumes(buildFacts({ pods, persistentVolumes: volumes })), []);
  });
});

describe("a database with an instance and a local volume on each worker", () => {
  const instances = [1, 2].map((number) =>
    buildPlacedPod(`db-${number}`, {
      node: `demo-worker-${number}`,
      controller: { kind: "Cluster", name: "db" },
      labels: {
        "cnpg.io/cluster": "db",
        "cnpg.io/instanceRole": number === 1 ? "primary" : "replica",
      },
      claims: [`db-${number}`],
    }),
  );
  const persistentVolumes = instances.map(({ namespace, name, node }) => ({
    name,
    claim: { namespace, name },
    nodes: [node],
  }));

  it("gets one note and no warning", () => {
    const facts = buildFacts({ pods: instances, persistentVolumes });
    const rules = [applicationEffects, localVolumes, insufficientCapacity, lastReplicas];
    assertLike(
      rules
        .flatMap((rule) => rule(facts))
        .map(({ code, severity, message }) => [code, severity, message]),
      [["application-disrupted", "note", "default/db: the primary switches over…"]],
    );
  });
});

describe("rule refused-pods", () => {
  const pods = [
    buildPlacedPod("bare", { controller: undefined }),
    buildPlacedPod("scratch", { hasLocalData: true }),
  ];

  it("names the pods without a controller", () => {
    const drain = { ...defaultDrain, localData: "refuse" } as const;
    const findings = refusedPods(buildFacts({ pods, request: buildRequest({ drain }) }));
    assertLike(
      findings.map(({ code, message }) => [code, message]),
      [["bare-pod", "…: default/bare."]],
    );
  });

  it("reports nothing if both may be evicted", () => {
    const drain = { ...defaultDrain, barePods: "evict" } as const;
    assert.deepEqual(refusedPods(buildFacts({ pods, request: buildRequest({ drain }) })), []);
  });

  it("ignores bare pods that have finished", () => {
    const finished = [buildPlacedPod("once", { controller: undefined, phase: "Succeeded" })];
    assert.deepEqual(refusedPods(buildFacts({ pods: finished })), []);
  });
});

describe("rule running-work", () => {
  it("names each running Job once, including those that drain.leave selects", () => {
    const of = (name: string, facts: Partial<PlacedPodFacts> = {}) =>
      buildPlacedPod(`${name}-x1`, {
        controller: { kind: "Job", name },
        runsToCompletion: true,
        ...facts,
      });
    const labels = { app: "dump" };
    const pods = [
      of("nightly-dump", { namespace: "backup", labels }),
      of("import", { node: "demo-worker-2" }),
      of("export", { node: "demo-worker-2" }),
      of("export", { node: "demo-worker-2", phase: "Pending" }),
      of("done", { phase: "Succeeded" }),
      of("broken", { phase: "Failed" }),
      of("protected", { controller: undefined }),
      buildPlacedPod("web"),
    ];
    const facts = buildFacts({
      pods,
      request: buildRequest({ unevictedPods: { matchLabels: labels } }),
    });
    assertLike(
      runningWork(facts).map(({ node, severity, message }) => [node, severity, message]),
      [
        ["demo-worker-1", "warning", "…: Job backup/nightly-dump."],
        ["demo-worker-2", "note", "…: Job default/export, Job default/import."],
      ],
    );
  });

  it("keeps the owners that drain.interrupt already names in the command that skips a wait", () => {
    const pod = buildPlacedPod("a-1", {
      controller: { kind: "Job", name: "a" },
      runsToCompletion: true,
    });
    const request = buildRequest({
      drain: { ...buildRequest().drain, interrupt: ["Job default/b"] },
    });
    const [finding] = runningWork(buildFacts({ pods: [pod], request }));
    assert.ok(
      render(finding?.remedy ?? "").endsWith(`drain.interrupt '["Job default/a","Job default/b"]'`),
    );
  });
});

describe("a virtual machine", () => {
  const pod = buildPlacedPod("virt-launcher-vm", {
    controller: { kind: "VirtualMachineInstance", name: "vm" },
    runsToCompletion: true,
  });
  for (const [eviction, expected] of [
    ["moves", []],
    ["stops", ["warning application-stopped", "warning last-replica"]],
    ["refused", ["blocker eviction-refused", "warning last-replica"]],
  ] as const)
    it(`whose eviction ${eviction}: ${expected.join(", ") || "no finding"}`, () => {
      const podOwners = new Map([
        [pod.uid, { top: "VirtualMachine default/vm", isIdle: false, eviction }],
      ]);
      const facts = buildFacts({ pods: [pod], podOwners });
      const findings = [unmovableApplications, runningWork, lastReplicas].flatMap((rule) =>
        rule(facts),
      );
      assert.deepEqual(
        findings.map(({ severity, code }) => `${severity} ${code}`),
        expected,
      );
      if (eviction !== "moves") assert.match(render(findings[0]?.remedy ?? ""), /virtctl stop vm /);
      assert.ok(
        findings.every(({ message }) => message.includes("VirtualMachineInstance default/vm")),
      );
    });

  for (const [eviction, nodes, expected] of [
    ["moves", ["demo-worker-1"], ["blocker"]],
    ["moves", ["demo-worker-1", "demo-worker-2"], []],
    ["stops", ["demo-worker-1"], []],
  ] as const)
    it(`whose eviction ${eviction}, and that fits on ${nodes.join(" and ")}: [${expected.join()}]`, () => {
      const podOwners = new Map([[pod.uid, { top: "", isIdle: false, eviction }]]);
      const capacities = nodes.map((node) => buildCapacity(node));
      const findings = migrationsWithoutTarget(buildFacts({ pods: [pod], podOwners, capacities }));
      assert.deepEqual(
        findings.map(({ severity }) => severity),
        expected,
      );
    });
});

describe("rule last-replicas", () => {
  it("warns if all ready replicas are on one node", () => {
    const pods = [
      buildPlacedPod("web-1"),
      buildPlacedPod("web-2"),
      buildPlacedPod("web-3", { node: "demo-worker-2", ready: false }),
    ];
    assertLike(
      lastReplicas(buildFacts({ pods, pdbs: [] })).map(({ node, message }) => [node, message]),
      [["demo-worker-1", "… of ReplicaSet default/web are … evicts …"]],
    );
  });

  it("ignores Jobs and workloads with a replica on another node", () => {
    const job = { kind: "Job", name: "once" };
    const pods = [
      buildPlacedPod("web-1"),
      buildPlacedPod("web-2", { node: "demo-worker-2" }),
      buildPlacedPod("once", { controller: job, runsToCompletion: true }),
    ];
    assert.deepEqual(lastReplicas(buildFacts({ pods })), []);
  });

  describe("with three replicas of a Deployment on one node", () => {
    const names = ["web-1", "web-2", "web-3"];
    const replicas = (changes: Partial<PlacedPodFacts> = {}) =>
      names.map((name) =>
        buildPlacedPod(name, {
          controller: { kind: "ReplicaSet", name: "web-138546044d" },
          labels: { "pod-template-hash": "138546044d" },
          ...changes,
        }),
      );
    const pdb = (disruptionsAllowed: number, pods = names) => [
      buildPdbFacts({ pods, disruptionsAllowed }),
    ];
    const protectedByPdb = { pods: replicas(), pdbs: pdb(1) };

    it("reports nothing if a PDB and a free node keep one ready", () => {
      assert.deepEqual(lastReplicas(buildFacts(protectedByPdb)), []);
    });

    it("reports nothing if they leave one at a time", () => {
      assert.deepEqual(lastReplicas(buildFacts({ pods: replicas(), pdbs: [] })), []);
    });

    const together = replicas({ toleratesCordon: true });
    for (const [title, changes] of Object.entries({
      "they leave together and there is no PDB": { pods: together, pdbs: [] },
      "they leave together and the PDB lets all of them go": { pods: together, pdbs: pdb(3) },
      "they leave together and the PDB covers other pods": {
        pods: together,
        pdbs: pdb(1, ["db-1", "db-2"]),
      },
      "their volume cannot follow the first of them": {
        pdbs: [],
        deployments: new Map([
          ["Deployment default/web", { obstacle: "volume" as const, charges: [] }],
        ]),
      },
      "no other node can run them": { pods: replicas({ nodeSelector: { gpu: "true" } }) },
    })) {
      it(`names the Deployment if ${title}`, () => {
        const [finding] = lastReplicas(buildFacts({ ...protectedByPdb, ...changes }));
        assert.match(finding?.message ?? "", /Deployment default\/web are/);
      });
    }
  });

  it("counts the members of an add-on that share a PDB as replicas", () => {
    const members = (app: string) =>
      [1, 2].map((number) =>
        buildPlacedPod(`web-${number}`, {
          node: `demo-worker-${number}`,
          controller: { kind: "ReplicaSet", name: `member-${number}` },
          labels: { app },
        }),
      );
    assert.deepEqual(lastReplicas(buildFacts({ pods: members("rook-ceph-mon") })), []);
    assert.equal(lastReplicas(buildFacts({ pods: members("unrelated") })).length, 2);
  });

  it("reports nothing for a single-node cluster", () => {
    const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const pods = [buildPlacedPod("web-1", { node: "demo-control-plane-1" })];
    assert.deepEqual(lastReplicas(buildFacts({ snapshot, pods })), []);
  });

  it("names every such workload of a node once", () => {
    const pods = ["ledger", "mailer"].map((name) =>
      buildPlacedPod(name, { controller: { kind: "StatefulSet", name } }),
    );
    assert.match(
      lastReplicas(buildFacts({ pods }))[0]?.message ?? "",
      /StatefulSet default\/ledger, StatefulSet default\/mailer are on/,
    );
  });
});

describe("rule long-grace-periods", () => {
  function found(gracePeriodSeconds: number) {
    return longGracePeriods(buildFacts({ pods: [buildPlacedPod("slow", { gracePeriodSeconds })] }));
  }

  it("warns from the first second beyond the drain's deadline", () => {
    assert.deepEqual(found(3_600), []);
    assertLike(
      found(3_601).map(({ message }) => message),
      ["Pod default/slow … 3601 s … 3600 s."],
    );
  });

  it("advises a setting that does not lengthen the timeout of a stuck drain", () => {
    assert.match(render(found(7_200)[0]?.remedy ?? ""), /--path drain\.waitSeconds 7200/);
  });

  it("does not warn of RabbitMQ's grace period of a week", () => {
    const labels = {
      "app.kubernetes.io/component": "rabbitmq",
      "app.kubernetes.io/part-of": "rabbitmq",
    };
    const pods = [buildPlacedPod("queue-server-0", { labels, gracePeriodSeconds: 604_800 })];
    assert.deepEqual(longGracePeriods(buildFacts({ pods })), []);
  });
});

describe("rule left-pods-evicted", () => {
  const pods = [
    buildPlacedPod("cache-1", { labels: { app: "cache" } }),
    buildPlacedPod("cache-2", { labels: { app: "cache" }, node: "demo-worker-2" }),
    // Talos skips pods without a controller.
    buildPlacedPod("cache-3", { labels: { app: "cache" }, controller: undefined }),
    buildPlacedPod("web-1"),
  ];
  const found = (from: string, unevictedPods?: LabelSelector) => {
    const snapshot = buildSnapshot({ talosVersion: from });
    const request = buildRequest({ unevictedPods });
    return evictedDespiteLeave(buildFacts({ snapshot, plan: buildPlan(snapshot), request, pods }));
  };
  const cache = { matchLabels: { app: "cache" } };

  it("warns that Talos up to 1.12 evicts pods that drain.leave selects", () => {
    assert.match(
      found("1.12.4", cache)[0]?.message ?? "",
      /^drain\.leave .* default\/cache-1, default\/cache-2 on demo-worker-1, demo-worker-2:/,
    );
  });

  it("reports nothing since 1.13, or without drain.leave", () => {
    assert.deepEqual(found("1.13.0", cache), []);
    assert.deepEqual(found("1.12.4"), []);
  });
});
