import assert from "node:assert/strict";
import {
  assessNode,
  type ClusterView,
  hasRemainingPeer,
  isOvercome,
  obstaclesOfKind,
} from "../../../../provider/disruption/assess-node";
import type { PdbFacts } from "../../../../provider/ports";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildPdbFacts, buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { inCrashLoop } from "../../../support/pods";

type View = Partial<ClusterView<PodFacts>>;

const node = "demo-worker-1";
const request = buildRequest();
const web = [buildPodFacts(), buildPodFacts({ name: "web-2" })] as const;
const one = [web[0]];
const nodes = (takesPods: boolean) => [node, "other"].map((name) => ({ name, takesPods }));
const stranded = { unschedulablePods: (pods: readonly PodFacts[]) => pods };

function assess(pods: readonly PodFacts[], view: View = {}) {
  return assessNode(node, pods, { request, pdbs: [], nodes: nodes(true), ...view });
}

function pdb(facts: Partial<PdbFacts> = {}): View {
  return { pdbs: [buildPdbFacts(facts)] };
}

describe("the obstacles of a node", () => {
  const drain = (settings: object): View => ({
    request: { ...request, drain: { ...request.drain, barePods: "evict", ...settings } },
  });
  const bare = buildPodFacts({ controller: undefined });
  const local = buildPodFacts({ hasLocalData: true });
  const open = { disruptionsAllowed: 1, desiredHealthy: 1 };
  const unknown = { controller: { kind: "Unknown", name: "web" } };
  const addOns = [{ name: "own", pdbs: [{ ownerKind: "Unknown", release: "on-cordon" }] }] as const;
  const two = [buildPdbFacts(open), buildPdbFacts({ ...open, name: "all" })];

  const cnpg = (role: string, facts: Partial<PodFacts> = {}) =>
    buildPodFacts({ labels: { "cnpg.io/cluster": "db", "cnpg.io/instanceRole": role }, ...facts });
  const replica = (facts: Partial<PodFacts> = {}) => cnpg("replica", { node: "other", ...facts });
  const primaryPdb = (...siblingPods: PodFacts[]) =>
    pdb({ expectedPods: 1, currentHealthy: 1, desiredHealthy: 1, siblingPods });
  const primary = [cnpg("primary")];
  const neighbour = cnpg("replica", { name: "db-2", uid: "db-2", node });
  const databasePdbs = (replicas: Partial<PdbFacts> = {}): View => ({
    pdbs: [
      ...(primaryPdb(neighbour, replica()).pdbs ?? []),
      buildPdbFacts({ ...open, name: "replicas", pods: ["db-2"], ...replicas }),
    ],
  });
  const onlyStranded = (pod: PodFacts): View => ({
    unschedulablePods: (pods) => pods.filter((each) => each === pod),
  });

  // prettier-ignore
  const cases: readonly (readonly [string, readonly PodFacts[], View, string])[] = [
    ["pods that may be evicted", [bare, local], drain({}), ""],
    ["a bare pod that may not", [bare, local], drain({ barePods: "refuse" }), "protected never"],
    ["local data that may not be lost", [bare, local], drain({ localData: "refuse" }), "protected never"],
    ["a protected pod that will finish", [{ ...bare, runsToCompletion: true }], drain({ barePods: "refuse" }), "protected finishing"],
    ["a PDB that requires every replica", web, pdb(), "pdb never"],
    ["a PDB that allows a disruption", web, pdb(open), ""],
    ["a PDB of another namespace", web, pdb({ namespace: "other" }), ""],
    ["a PDB that lets an unready pod go", [{ ...web[0], ready: false }], pdb({ evictsUnreadyPods: true }), ""],
    ["a PDB whose other replica is starting", one, pdb({ currentHealthy: 1, desiredHealthy: 1 }), "pdb recovering"],
    ["the PDB of an unknown operator", one, pdb(unknown), "pdb operator"],
    ["the PDB of an operator that the user describes", one, { ...pdb(unknown), request: { ...request, addOns } }, "pdb on-cordon"],
    ["a PDB that an operator may release", one, { ...pdb(unknown), request: { ...request, addOns: [{ name: "own", pdbs: [{ ownerKind: "Unknown", release: "if-configured" }] }] } }, "pdb if-configured"],
    ["two PDBs on a pod", one, { pdbs: two }, "overlapping-pdbs never"],
    ["as many unschedulable pods as the PDB allows", one, { ...pdb(open), ...stranded }, ""],
    ["more unschedulable pods", web, { ...pdb(open), ...stranded }, "no-place never"],
    ["more unschedulable pods of an unknown operator", web, { ...pdb({ ...open, ...unknown }), ...stranded }, "no-place never"],
    ["no other node that takes pods", web, { ...pdb(open), nodes: nodes(false) }, "no-place never"],
    ["the PDBs of a single node", web, { ...pdb(), nodes: nodes(true).slice(0, 1) }, ""],
    ["a primary with ready replicas", primary, { ...primaryPdb(replica()), ...stranded }, "pdb on-cordon"],
    ["a primary whose only replica is on its node, and no place for it", primary, { ...primaryPdb(replica({ node })), ...stranded }, "no-place never,pdb on-cordon"],
    ["a primary on the only node that takes pods", primary, { ...primaryPdb(replica()), nodes: nodes(false) }, "no-place never,pdb on-cordon"],
    ["unschedulable pods of a PDB that requires every replica", web, { ...pdb(), ...stranded }, "pdb never"],
    ["the same of an unknown operator", web, { ...pdb(unknown), ...stranded }, "pdb operator"],
    ["the same on the only node that takes pods", web, { ...pdb(), nodes: nodes(false) }, "no-place never,pdb never"],
    ["an unschedulable pod that a recovered PDB tolerates", one, { ...pdb({ expectedPods: 3 }), ...stranded }, "pdb recovering"],
    ["the same where the PDB cannot recover", one, { ...pdb({ expectedPods: 3 }), nodes: nodes(false) }, "no-place never,pdb recovering"],
    ["a pod that tolerates the cordon of the only node", [{ ...web[0], toleratesCordon: true }, web[1]], { ...pdb(open), nodes: nodes(false) }, ""],
    ["unschedulable pods that finish", web.map((pod) => ({ ...pod, runsToCompletion: true })), { ...pdb(open), ...stranded }, ""],
    ["a terminating pod", [{ ...web[0], terminating: true }], pdb(), ""],
    ["a pod of a DaemonSet", [{ ...web[0], controller: { kind: "DaemonSet", name: "web" } }], pdb(), ""],
    ["two PDBs on different pods", web, { pdbs: two.map((each, index) => ({ ...each, pods: [`web-${index + 1}`] })) }, ""],
    ["a primary next to a replica, where neither can move", [...primary, neighbour], { ...databasePdbs(), ...stranded }, "pdb on-cordon,no-place never"],
    ["the same where only the primary can move", [...primary, neighbour], { ...databasePdbs(), ...onlyStranded(neighbour) }, "pdb on-cordon,no-place never"],
    ["the same where both can move", [...primary, neighbour], databasePdbs(), "pdb on-cordon"],
    ["the same where the replicas' PDB lets both go", [...primary, neighbour], { ...databasePdbs({ disruptionsAllowed: 2, expectedPods: 3 }), ...stranded }, "pdb on-cordon"],
    ["a primary without a replica", primary, primaryPdb(), "pdb never"],
    ["a switchover that waits for a starting replica", primary, primaryPdb(replica(), replica({ ready: false })), "pdb recovering"],
    ["a switchover that waits for a failing replica", primary, primaryPdb(replica(), replica({ ready: false, ...inCrashLoop })), "pdb degraded"],
    ["a switchover next to a Pending replica", primary, primaryPdb(replica(), replica({ ready: false, phase: "Pending" })), "pdb on-cordon"],
  ];
  for (const [title, pods, view, expected] of cases)
    it(`${title}: ${expected || "none"}`, () => {
      const { obstacles } = assess(pods, view);
      assert.equal(obstacles.map(({ kind, outlook }) => `${kind} ${outlook}`).join(), expected);
    });
});

describe("isOvercome", () => {
  const pdbs = [buildPdbFacts(), buildPdbFacts({ name: "all" })];
  for (const [forcedPdbs, expected] of [
    [[], false],
    [["default/web"], false],
    [["default/all"], false],
    [["default/all", "default/web"], true],
  ] as const)
    it(`is ${expected} for two overlapping PDBs if force-drain names [${forcedPdbs.join()}]`, () => {
      const [overlap] = obstaclesOfKind(assess(one, { pdbs }), "overlapping-pdbs");
      assert.equal(
        isOvercome(overlap ?? assert.fail(), {
          allow: allowing(...forcedPdbs.map((pdb) => `force-drain:${pdb}`)),
        }),
        expected,
      );
    });
});

describe("the details of an assessment", () => {
  it("name the settings that protect a pod, and the PDBs that overlap", () => {
    const pod = buildPodFacts({ controller: undefined, hasLocalData: true });
    const drain = { ...request.drain, barePods: "refuse", localData: "refuse" } as const;
    const pdbs = [
      buildPdbFacts(),
      buildPdbFacts({ name: "all" }),
      buildPdbFacts({ name: "other", pods: [] }),
    ];
    const assessment = assess([pod], { request: { ...request, drain }, pdbs });
    assert.deepEqual(
      obstaclesOfKind(assessment, "protected").map(({ setting }) => setting),
      ["drain.barePods", "drain.localData"],
    );
    assert.deepEqual(
      obstaclesOfKind(assessment, "overlapping-pdbs").map((each) => each.pdbs),
      ["default/all and default/web"],
    );
  });

  const withThird = [...nodes(true), { name: "third", takesPods: false }];
  for (const [title, known, isAlone] of [
    ["one of two other nodes takes pods", withThird, false],
    ["only the node itself takes pods", withThird.filter(({ name }) => name !== "other"), true],
    ["the nodes are unknown", undefined, false],
  ] as const)
    it(`the node is ${isAlone ? "alone" : "not alone"} if ${title}`, () => {
      const view = { request, ...pdb(), ...(known && { nodes: known }) } as ClusterView<PodFacts>;
      const assessment = assessNode(node, one, view);
      assert.equal(assessment.isAlone, isAlone);
      assert.equal(obstaclesOfKind(assessment, "pdb").length, 1);
    });

  for (const [allowed, expected] of [
    [[2], false],
    [[2, 1], true],
  ] as const)
    it(`two pods ${expected ? "need" : "need no"} replacements if their PDBs allow ${allowed.join(" and ")}`, () => {
      const pdbs = allowed.map((disruptionsAllowed) => buildPdbFacts({ disruptionsAllowed }));
      assert.equal(assess(web, { pdbs }).needsReplacements, expected);
    });
});

describe("whether a workload with all replicas on the node has an outage", () => {
  const inTurn = pdb({ disruptionsAllowed: 1, desiredHealthy: 1 });
  const withRequest = (settings: Partial<typeof request>): View => ({
    request: { ...request, ...settings },
  });
  const pod = (facts: Partial<PodFacts>) => [buildPodFacts(facts)];
  const perNode = withRequest({
    addOns: [{ name: "agent", pods: [{ labels: "app=web", perNode: true }] }],
  });
  // prettier-ignore
  const rows: readonly (readonly [string, readonly PodFacts[], View, boolean])[] = [
    ["no PDB", web, {}, true],
    ["a replica on another node after all", web, { isOnlyOn: () => false }, false],
    ["an unready pod", pod({ ready: false }), {}, false],
    ["a terminating pod", pod({ terminating: true }), {}, false],
    ["a pod that finishes", pod({ runsToCompletion: true }), {}, false],
    ["a bare pod", pod({ controller: undefined }), {}, false],
    ["a pod that serves only its node", web, perNode, false],
    ["a PDB that moves one replica at a time", web, inTurn, false],
    ["the same with force-drain", web, { ...inTurn, ...withRequest({ allow: allowing("force-drain:default/web") }) }, true],
    ["the same without another node for them", web, { ...inTurn, ...stranded }, true],
    ["the same if the pods stay on the node", web, { ...inTurn, ...withRequest({ unevictedPods: { matchLabels: { app: "web" } } }) }, true],
    ["a PDB that lets all replicas go", web, pdb({ disruptionsAllowed: 2 }), true],
    ["a PDB that lets none go", web, pdb(), true],
    ["a PDB that holds one replica", web, pdb({ pods: ["web-1"] }), false],
  ];
  for (const [title, pods, view, expected] of rows)
    it(`${title}: ${expected}`, () => {
      const { outages } = assess(pods, { isOnlyOn: () => true, ...view });
      assert.deepEqual([...outages.keys()], expected ? ["ReplicaSet default/web"] : []);
    });
});

describe("whether a pod has a peer that stays up", () => {
  const owned = { controller: { kind: "Store", name: "web" } };
  const addOns = [{ name: "store", pods: [{ labels: "app=store" }] }];
  const member = buildPodFacts({ labels: { app: "store" } });
  const ownWorkloads = [web[0], { ...web[1], controller: undefined }] as const;
  type Row = readonly [string, readonly [PodFacts, ...PodFacts[]], Partial<PdbFacts>, boolean];
  // prettier-ignore
  const rows: readonly Row[] = [
    ["an operator's PDB has a ready pod elsewhere", [web[0]], owned, true],
    ["a user's PDB has", [web[0]], {}, false],
    ["a user's PDB for an add-on has", [member], {}, true],
    ["the PDB covers other pods", [web[0]], { ...owned, pods: ["web-2"] }, false],
    ["the other pod on the node is not the ready one", [web[0], { ...web[1], ready: false }], owned, true],
    ["one workload has all ready pods on the node", web, { ...owned, disruptionsAllowed: 1 }, false],
    ["two workloads on the node move in turn", ownWorkloads, { ...owned, disruptionsAllowed: 1 }, true],
    ["they go together", ownWorkloads, { ...owned, disruptionsAllowed: 2 }, false],
    ["neither may go", ownWorkloads, owned, false],
  ];
  for (const [title, pods, facts, expected] of rows)
    it(`${title}: ${expected}`, () => {
      const pdbs = [buildPdbFacts(facts)];
      assert.equal(
        hasRemainingPeer(pods[0], pods, { request: { ...request, addOns }, pdbs }),
        expected,
      );
    });
});
