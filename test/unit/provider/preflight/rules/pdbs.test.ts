import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import { drainBlockingPdbs, overlappingPdbs } from "../../../../../provider/preflight/rules/pdbs";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlacedPod } from "../../../../support/preflight-cluster";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { buildPdbFacts } from "../../run/pods";

const closed = [buildPdbFacts()];

describe("rule blocking-pdbs", () => {
  it("blocks for each node whose pods the PDB protects, with a remedy", () => {
    const findings = drainBlockingPdbs(buildFacts({ pdbs: closed }));
    const { code, severity, message = "", remedy = "" } = findings[0] ?? {};
    assert.deepEqual([code, severity], ["drain-blocked-by-budget", "blocker"]);
    assert.match(message, /default\/web .*default\/web-1/);
    assert.ok(render(remedy).includes(`pulumi config set allow '["force-drain:default/web"]'`));
    assert.deepEqual(
      findings.map(({ node }) => node),
      ["demo-worker-1", "demo-worker-2"],
    );
  });

  it("names the setting on which the switchover of Zalando's operator depends", () => {
    const labels = { application: "spilo", "spilo-role": "master" };
    const siblingPods = [buildPlacedPod("db-1", { node: "demo-worker-2" })];
    const pdbs = [buildPdbFacts({ pods: ["db-0"], expectedPods: 1, siblingPods })];
    const [finding] = drainBlockingPdbs(
      buildFacts({ pdbs, pods: [buildPlacedPod("db-0", { labels })] }),
    );
    assert.match(render(finding?.remedy ?? ""), /unless node_readiness_label is set/);
  });

  it("says that a PDB sets no limit, and does not advise more replicas", () => {
    const pdbs = [buildPdbFacts({ hasNoLimit: true, desiredHealthy: 0, expectedPods: 0 })];
    const [finding] = drainBlockingPdbs(buildFacts({ pdbs }));
    assert.equal(finding?.severity, "blocker");
    assert.match(finding.message, /neither minAvailable nor maxUnavailable/);
    assert.match(render(finding.remedy), /^Set maxUnavailable.*force-drain/);
  });

  it("ignores pods that drain.leave selects", () => {
    const pods = [buildPlacedPod("web-1", { labels: { app: "web" } })];
    const request = buildRequest({ unevictedPods: { matchLabels: { app: "web" } } });
    assert.deepEqual(drainBlockingPdbs(buildFacts({ pdbs: closed, pods, request })), []);
  });

  it("accounts for a PDB that allows evicting unready pods", () => {
    const pods = [buildPlacedPod("web-1", { ready: false })];
    const found = (evictsUnreadyPods: boolean) =>
      drainBlockingPdbs(buildFacts({ pdbs: [buildPdbFacts({ evictsUnreadyPods })], pods }));
    assert.equal(found(false).length, 1);
    assert.deepEqual(found(true), []);
  });

  it("only warns while the PDB expects more ready pods, because it may then allow evictions", () => {
    const pdbs = [buildPdbFacts({ pods: ["web-1"], currentHealthy: 1, desiredHealthy: 1 })];
    const [finding] = drainBlockingPdbs(buildFacts({ pdbs }));
    assert.equal(finding?.severity, "warning");
    assert.doesNotMatch(render(finding.remedy), /force-drain/);
  });

  for (const [kind, severity] of [
    ["InstanceManager", undefined],
    ["UnknownPodSet", "blocker"],
  ] as const) {
    it(`reports ${severity ?? "nothing"} for a pod of ${kind}, depending on whether its operator is known to release it`, () => {
      const pods = [buildPlacedPod("web-1", { controller: { kind, name: "guarded" } })];
      const [finding] = drainBlockingPdbs(buildFacts({ pdbs: closed, pods }));
      assert.equal(finding?.severity, severity);
    });
  }

  it("only warns if the operator that created the PDB is known to reopen it", () => {
    const controller = { kind: "CephCluster", name: "rook-ceph" };
    const [finding] = drainBlockingPdbs(buildFacts({ pdbs: [buildPdbFacts({ controller })] }));
    assert.equal(finding?.severity, "warning");
  });

  it("notes that Talos 1.12 waits for the PDBs of a single node", () => {
    const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const pods = [buildPlacedPod("web-1", { node: "demo-control-plane-1" })];
    const facts = buildFacts({ snapshot, pods, pdbs: closed });
    const codes = (legacy: boolean) => {
      const changes = facts.plan.changes.map((change) => ({
        ...change,
        legacy,
        from: legacy ? "1.12.0" : "1.13.0",
      }));
      return drainBlockingPdbs({ ...facts, plan: { ...facts.plan, changes } }).map(
        ({ code }) => code,
      );
    };
    assert.deepEqual([codes(true), codes(false)], [["talos-drain-delayed"], []]);
  });

  it("counts a Ready node as schedulable even if its Talos API is unreachable", () => {
    const alone = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const other = { name: "w-2", address: "10.5.1.3", role: "worker", reason: "late" } as const;
    const pods = [buildPlacedPod("web-1", { node: "demo-control-plane-1" })];
    const codeWith = (unreadable: typeof alone.unreadable) =>
      drainBlockingPdbs(
        buildFacts({
          snapshot: { ...alone, unreadable },
          pods,
          pdbs: closed,
          capacities: undefined,
        }),
      )[0]?.code;
    assert.equal(codeWith([other]), "drain-has-no-place");
    assert.equal(codeWith([{ ...other, takesPods: true }]), "drain-blocked-by-budget");
  });

  it("only warns if force-drain is allowed", () => {
    const request = buildRequest({ allow: allowing("force-drain:default/web") });
    const [finding] = drainBlockingPdbs(buildFacts({ pdbs: closed, request }));
    assert.equal(finding?.severity, "warning");
  });

  describe("if other nodes cannot run the pods", () => {
    const pdbs = [buildPdbFacts({ disruptionsAllowed: 1 })];
    const pods = [buildPlacedPod("web-1"), buildPlacedPod("web-2")];
    const snapshot = buildSnapshot({ workers: 1 });

    it("blocks if the only other nodes are tainted control-plane nodes", () => {
      const [finding, ...others] = drainBlockingPdbs(buildFacts({ snapshot, pods, pdbs }));
      assert.deepEqual([finding?.code, finding?.severity], ["drain-has-no-place", "blocker"]);
      assert.match(render(finding?.remedy ?? ""), /^Add a node/);
      assert.deepEqual(others, []);
    });

    it("blocks if their node selector matches no other node", () => {
      const nodeSelector = { "kubernetes.io/hostname": "demo-worker-1" };
      const pinned = pods.map((pod) => ({ ...pod, nodeSelector }));
      const [finding] = drainBlockingPdbs(buildFacts({ pods: pinned, pdbs }));
      assert.deepEqual([finding?.code, finding?.severity], ["drain-has-no-place", "blocker"]);
    });

    it("only warns while a replica starts", () => {
      const starting = [buildPdbFacts({ currentHealthy: 1, desiredHealthy: 1 })];
      const [finding] = drainBlockingPdbs(
        buildFacts({ snapshot, pods: pods.slice(1), pdbs: starting }),
      );
      assert.equal(finding?.severity, "warning");
    });

    it("reports nothing if the PDB allows evicting all of them, or they tolerate the taint", () => {
      const one = [buildPlacedPod("web-1")];
      assert.deepEqual(drainBlockingPdbs(buildFacts({ snapshot, pods: one, pdbs })), []);
      const tolerations = [{ key: "node-role.kubernetes.io/control-plane" }];
      const tolerant = pods.map((pod) => ({ ...pod, tolerations }));
      assert.deepEqual(drainBlockingPdbs(buildFacts({ snapshot, pods: tolerant, pdbs })), []);
    });

    it("reports nothing if taints could not be read", () => {
      const facts = buildFacts({ snapshot, pods, pdbs, capacities: undefined });
      assert.deepEqual(drainBlockingPdbs(facts), []);
    });

    it("leaves a PDB to an operator that is known to release a whole node", () => {
      const controller = { kind: "CephCluster", name: "rook-ceph" };
      const ofRook = [buildPdbFacts({ name: "rook-ceph-osd", disruptionsAllowed: 1, controller })];
      assert.deepEqual(drainBlockingPdbs(buildFacts({ snapshot, pods, pdbs: ofRook })), []);
    });

    it("blocks if any other operator owns the PDB", () => {
      const controller = { kind: "Unknown", name: "events" };
      const owned = [buildPdbFacts({ disruptionsAllowed: 1, controller })];
      const [finding] = drainBlockingPdbs(buildFacts({ snapshot, pods, pdbs: owned }));
      assert.deepEqual([finding?.code, finding?.severity], ["drain-has-no-place", "blocker"]);
    });
  });

  it("ignores DaemonSet pods, static pods and other namespaces", () => {
    const pods = [
      buildPlacedPod("web-1", { controller: { kind: "DaemonSet", name: "web" } }),
      buildPlacedPod("web-2", { isMirror: true }),
      buildPlacedPod("web-1", { namespace: "other" }),
    ];
    assert.deepEqual(drainBlockingPdbs(buildFacts({ pdbs: closed, pods })), []);
  });
});

const web = buildPdbFacts({ disruptionsAllowed: 1 });
const all = buildPdbFacts({ name: "all", pods: ["web-1", "api-1"], disruptionsAllowed: 5 });

describe("rule overlapping-pdbs", () => {
  it("blocks if two PDBs cover one pod, regardless of what they allow", () => {
    assertLike(overlappingPdbs(buildFacts({ pdbs: [web, all] })), [
      {
        code: "drain-has-many-budgets",
        severity: "blocker",
        node: "demo-worker-1",
        message: "… default/all and default/web cover default/web-1.",
        summary: "… more than one PodDisruptionBudget.",
        objects: [{ kind: "Pod", name: "default/web-1", node: "demo-worker-1" }],
        remedy:
          '… selectors of default/all and default/web … pulumi config set allow \'["force-drain:default/all","force-drain:default/web"]\'.',
      },
    ]);
  });

  it("reports all pods of a node with the same PDBs in one finding", () => {
    const pods = [buildPlacedPod("web-1"), buildPlacedPod("web-2")];
    const pdbs = [web, buildPdbFacts({ name: "all" })];
    const findings = overlappingPdbs(buildFacts({ pdbs, pods }));
    assert.equal(findings.length, 1);
    assert.match(findings[0]?.message ?? "", / cover default\/web-1, default\/web-2\.$/);
  });

  it("only warns if force-drain is allowed", () => {
    const request = buildRequest({
      allow: allowing("force-drain:default/web", "force-drain:default/all"),
    });
    const [finding] = overlappingPdbs(buildFacts({ pdbs: [web, all], request }));
    assert.equal(finding?.severity, "warning");
  });

  it("reports nothing if each pod has one PDB, or the other is in another namespace", () => {
    const elsewhere = buildPdbFacts({ namespace: "other" });
    assert.deepEqual(overlappingPdbs(buildFacts({ pdbs: [web, elsewhere] })), []);
  });
});
