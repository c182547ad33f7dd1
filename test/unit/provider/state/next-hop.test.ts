import assert from "node:assert/strict";
import { type Regression, withoutEvidence } from "../../../../provider/model/regression";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { type NextChange, nextHop } from "../../../../provider/state/next-hop";
import { buildHop } from "./build-record";

const entryOf = (node: string) => ({ node, isControlPlane: false, from: "1.13.0", image: "i" });
const upgrade = { kind: "talos", from: "1.13.0", to: "1.13.4" } as const;
const next: NextChange = {
  hop: { kind: "talos", to: "1.13.4" },
  change: upgrade,
  entry: entryOf("b"),
  request: { urn: undefined, soakMs: 0 },
  goal: "1.13.4",
  repair: undefined,
  leadsToRepair: false,
  tolerated: [],
  owned: {},
};
const laterHop = {
  hop: { kind: "talos", to: "1.14.0" },
  change: { kind: "talos", from: "1.13.4", to: "1.14.0" },
} as const;
const ofHop = {
  replaces: "1.13.3",
  afterKubernetes: "1.35.1",
  onNodes: ["digest"],
  needsSoakWithPods: true,
  areRolloutsUnknown: true,
  futileTests: [],
  wasCleared: true,
  isControlPlaneVerified: true,
} as const;
const ofUpgrade = {
  isIncomplete: true,
  rescuedTemplates: ["web"],
  retriedSignals: ["pods"],
} as const;
const ofChange = {
  precedes: "1.35.0",
  misconfigured: ["a"],
  plannedTalos: "1.14.0",
  earlierFailures: { nodes: ["a"], regressions: [] },
  failure: { checks: ["old"] },
};
const owned = {
  upgradeBeganAt: 5,
  failingTemplates: ["db"],
  unsteadyTemplates: [{ template: "cron" }],
  respondingServers: ["cp"],
  declaredRepair: { kind: "talos", nodes: [], workloads: [] },
  excusedPdbs: ["default/db"],
} as const;
const absent = (facts: object) =>
  Object.fromEntries(Object.keys(facts).map((key) => [key, undefined]));
const regression = (signal: Regression["signal"], node: string): Regression => ({
  signal,
  subject: "subject",
  nodes: [node],
  symptom: "",
  impact: "node",
  evidence: { withChange: "keeps-failing", withoutChange: "works" },
});

const kubelet = { from: "1.35.1", patched: { kind: "kubelet", previousTags: {} } } as const;
const kubeletOf = (node: string) => ({ ...entryOf(node), image: "", ...kubelet });
const kubernetes = { from: "1.35.1", to: "1.35.5", controlPlane: [], rollouts: [] };

type Row = readonly [
  name: string,
  last: Partial<BegunHop> | undefined,
  change: Partial<NextChange>,
  expected: Partial<BegunHop>,
];

const rows: readonly Row[] = [
  [
    "moves a node's kubelet into the entry of its boot",
    { nodes: [] },
    { kubernetes: { ...kubernetes, kubelets: [kubeletOf("a"), kubeletOf("b")] } },
    {
      nodes: [{ ...entryOf("b"), kubelet }],
      kubernetes: { ...kubernetes, kubelets: [kubeletOf("a")] },
    },
  ],
  [
    "keeps the kubelet of a node that gets a second installation",
    { ...next.hop, nodes: [{ ...entryOf("b"), kubelet }] },
    { kubernetes },
    { nodes: [{ ...entryOf("b"), kubelet }] },
  ],
  [
    "does not keep the kubelet of another machine with that name",
    { ...next.hop, nodes: [{ ...entryOf("b"), systemUuid: "old", kubelet }] },
    { kubernetes, entry: { ...entryOf("b"), systemUuid: "new" } },
    { nodes: [{ ...entryOf("b"), systemUuid: "new" }] },
  ],
  [
    "starts with the first change",
    undefined,
    {},
    { from: "1.13.0", isUpgrade: true, upgrades: [upgrade], nodes: [entryOf("b")] },
  ],
  ["keeps the facts of the same hop", { ...ofHop, ...ofUpgrade }, {}, { ...ofHop, ...ofUpgrade }],
  [
    "keeps only those of the upgrade in another hop",
    { ...ofHop, ...ofUpgrade, upgrades: [upgrade], goal: { kubernetes: "1.35.1" } },
    { ...laterHop, goal: "1.14.0" },
    {
      ...absent(ofHop),
      ...ofUpgrade,
      from: "1.13.4",
      nodes: [entryOf("b")],
      upgrades: [upgrade, laterHop.change],
      goal: { talos: "1.14.0", kubernetes: "1.35.1" },
    },
  ],
  ["takes the facts of other owners from them", { excusedPdbs: ["old"] }, { owned }, owned],
  [
    "forgets a repair and its failure",
    { ...ofChange, isRepair: true },
    {},
    { ...absent(ofChange), isRepair: false },
  ],
  [
    "keeps the failure in a repair, with the checks that still fail",
    { failure: { checks: ["a", "b"] } },
    { ...laterHop, repair: { replaces: "1.13.4" }, leadsToRepair: true, tolerated: ["a"] },
    { isRepair: true, replaces: "1.13.4", failure: { checks: ["a"] }, tolerated: ["a"] },
  ],
  [
    "moves a node that is changed again to the end, and clears the verdicts",
    { nodes: [entryOf("b"), { ...entryOf("a"), hasFailed: true }] },
    {},
    { nodes: [entryOf("a"), entryOf("b")] },
  ],
  [
    "ends the regressions of that node, and keeps watching its pods",
    {
      nodes: [entryOf("a"), entryOf("b")],
      regressions: [regression("link", "a"), regression("link", "b"), regression("pods", "b")],
    },
    {},
    { regressions: [regression("link", "a"), withoutEvidence(regression("pods", "b"))] },
  ],
  [
    "remembers the Kubernetes upgrade before a Talos hop",
    { kind: "kubernetes", to: "1.35.1" },
    {},
    { afterKubernetes: "1.35.1" },
  ],
  [
    "makes a soak period due after a node",
    { soak: { node: "a", since: 1 } },
    { request: { urn: undefined, soakMs: 1 } },
    { soak: { node: "b" } },
  ],
  [
    "keeps the soak period in a change of the whole cluster, which must be verified again",
    { soak: { node: "a" }, isControlPlaneVerified: true },
    { entry: undefined },
    { soak: { node: "a" }, isControlPlaneVerified: undefined },
  ],
];

describe("nextHop", () => {
  for (const [name, last, change, expected] of rows)
    it(name, () => {
      const hop = nextHop(last && buildHop(last), { ...next, ...change });
      assert.deepEqual(hop, { ...hop, ...expected });
    });
});
