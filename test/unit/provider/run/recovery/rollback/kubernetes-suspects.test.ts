import assert from "node:assert/strict";
import type { Node } from "../../../../../../provider/model/node";
import type {
  BegunHop,
  ChangedNode,
  KubernetesChange,
  WorkloadRollout,
} from "../../../../../../provider/model/unresolved";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  assignBlame,
  type Blame,
  planRounds,
  type Round,
  suspectRollouts,
} from "../../../../../../provider/run/recovery/rollback/kubernetes-suspects";
import { allowing, buildRequest } from "../../../../../support/request-builder";
import { buildSnapshot } from "../../../../../support/snapshot-builder";
import { jobStateAfter } from "../../job-state";
import { buildHop } from "../../job/owners/hops";

function rollout(name: string, hasBegun: boolean): WorkloadRollout {
  return {
    kind: "DaemonSet",
    namespace: "kube-system",
    name,
    isOfTalos: true,
    unavailable: 0,
    before: { digest: "old", images: [`${name}:old`] },
    ...(hasBegun && { after: { digest: "new", images: [`${name}:new`] } }),
  };
}

const change = {
  from: "1.34.1",
  to: "1.34.3",
  controlPlane: [
    {
      node: "cp-1",
      from: "1.34.1",
      patched: {
        kind: "control-plane",
        previousTags: { "kube-apiserver": "v1.34.1", "kube-scheduler": "v1.34.1" },
      },
    },
  ],
  rollouts: [rollout("kube-proxy", true), rollout("kube-flannel", true), rollout("agent", false)],
} as unknown as KubernetesChange;

function regression(details: Partial<ObservedRegression>): ObservedRegression {
  const evidence = { withChange: "keeps-failing", withoutChange: "untested" } as const;
  const subject = "Deployment shop/web";
  return {
    signal: "pods",
    subject,
    nodes: [],
    symptom: "",
    impact: "cluster",
    evidence,
    ...details,
  };
}

function hopOf(kubernetes: KubernetesChange | undefined): BegunHop {
  return buildHop({ kind: "kubernetes", kubernetes });
}

describe("suspectRollouts", () => {
  const begun = ["kube-proxy", "kube-flannel"];
  const confirmed = { withChange: "keeps-failing", withoutChange: "works" } as const;
  const rows: readonly [string, readonly Partial<ObservedRegression>[], readonly string[]][] = [
    ["nothing fails", [], []],
    ["an application fails", [{}], begun],
    ["one of them fails", [{}, { subject: "DaemonSet kube-system/kube-proxy" }], ["kube-proxy"]],
    ["an unchanged add-on fails", [{ subject: "DaemonSet kube-system/agent" }], begun],
    ["a component fails", [{ subject: "Pod kube-system/kube-scheduler-cp-1" }], []],
    ["a control-plane node fails", [{ subject: "cp-1" }], []],
    [
      "a component fails on a node that has not changed",
      [{ subject: "Pod kube-system/kube-scheduler-cp-2" }],
      begun,
    ],
    [
      "one of them fails under a new kubelet only",
      [{ subject: "DaemonSet kube-system/kube-proxy", nodes: ["w-1"] }],
      begun,
    ],
    ["an application and a kubelet fail", [{}, { signal: "kubelet", nodes: ["w-1"] }], []],
    ["a failure of the cluster is confirmed", [{ evidence: confirmed }], begun],
    ["a kubelet fails", [{ signal: "kubelet", nodes: ["w-1"] }], []],
    ["pods fail under a new kubelet, without a comparison", [{ nodes: ["w-1"] }], begun],
    ["pods fail only under a new kubelet", [{ nodes: ["w-1"], evidence: confirmed }], []],
  ];

  for (const [title, failures, expected] of rows)
    it(`returns [${expected.join()}] if ${title}`, () => {
      const names = suspectRollouts(hopOf(change), failures.map(regression)).map(
        ({ name }) => name,
      );
      assert.deepEqual(names, expected);
    });
});

describe("assignBlame", () => {
  const failed = {
    ...change,
    controlPlane: change.controlPlane.map((each) => ({ ...each, hasFailed: true as const })),
  };
  // prettier-ignore
  for (const [title, recorded, failure, kubelets, components] of [
    ["the kubelet of a node with failing pods", change, { nodes: ["w-1"] }, ["w-1"], []],
    ["the node of a failing component", change, { subject: "Pod kube-system/kube-scheduler-cp-1" }, [], ["cp-1"]],
    ["a node whose patch has failed earlier", failed, {}, [], ["cp-1"]],
    ["nothing if only kubelets have changed", undefined, {}, [], []],
  ] as const)
    it(`blames ${title}`, () => {
      assert.deepEqual(assignBlame(hopOf(recorded), [regression(failure)]), { kubelets, components, rollouts: [] });
    });
});

describe("planRounds", () => {
  const [from, patch, minor] = ["1.34.1", "1.34.3", "1.35.1"];
  const proxy = rollout("kube-proxy", true);
  const ofUser = { ...rollout("agent", true), isOfTalos: false };

  /** By default, a patch has changed the API servers and schedulers of c1 and c2, kube-proxy, and the kubelets of w1 and w2. */
  interface Facts extends Partial<Blame> {
    readonly to?: string;
    readonly members?: readonly string[];
    readonly images?: readonly string[];
    /** The kubelets that have the new version, and those of them that the record lists. */
    readonly changed?: readonly string[];
    readonly listed?: readonly string[];
    readonly nodes?: Readonly<Record<string, Partial<Node>>>;
    readonly entries?: Readonly<Record<string, Partial<ChangedNode>>>;
    readonly allow?: string;
    readonly isStopped?: boolean;
    readonly justPatched?: string;
  }

  function buildRun(facts: Facts): RunState {
    const { to = patch, members = ["c1", "c2"], changed = ["w1", "w2"], listed = changed } = facts;
    const { images = ["kube-apiserver", "kube-scheduler"] } = facts;
    const [template = assert.fail()] = buildSnapshot().nodes;
    const nodes = ["c1", "c2", "w1", "w2"].map((name) => {
      const versions = [
        ["kubelet", changed.includes(name) ? to : from],
        ...images.map((component) => [component, members.includes(name) ? to : from]),
      ];
      const configured = versions.map(([component, version]) => [
        component,
        `example.org/${component}:v${version}`,
      ]);
      const configuration = { images: Object.fromEntries(configured) };
      return { ...template, name, systemUuid: name, configuration, ...facts.nodes?.[name] };
    });
    const entry = (kind: string, components: readonly string[]) => (node: string) => {
      const previousTags = Object.fromEntries(components.map((each) => [each, `v${from}`]));
      return {
        node,
        from,
        systemUuid: node,
        patched: { kind, previousTags },
        ...facts.entries?.[node],
      };
    };
    const controlPlane = members.map(entry("control-plane", images));
    const kubernetes = {
      from,
      to,
      controlPlane,
      rollouts: members.length > 0 ? [proxy, ofUser] : [],
    };
    const hop = {
      kind: "kubernetes",
      to,
      kubernetes,
      nodes: listed.map(entry("kubelet", ["kubelet"])),
    };
    const run = {
      ...jobStateAfter(hop as unknown as BegunHop),
      snapshot: { nodes },
      request: buildRequest({ allow: facts.allow === undefined ? [] : allowing(facts.allow) }),
      stopping: { reason: () => (facts.isStopped ? { reason: "paused" } : undefined) },
    } as unknown as RunState;
    if (facts.justPatched !== undefined)
      run.changes.notePatch(
        facts.justPatched,
        {
          kind: "kubelet",
          from,
          to,
          previousTags: {},
        },
        "apply",
      );
    return run;
  }

  /** Such as `w1 kube-proxy c1:apiserver+scheduler`. */
  function describeRound({ kubelets, addOns, controlPlane }: Round): string {
    const components = controlPlane.map(
      ({ node, part }) =>
        `${node.name}:${Object.keys(part.previousTags).join("+").replaceAll("kube-", "")}`,
    );
    return [
      ...kubelets.map(({ node }) => node.name),
      ...addOns.map(({ name }) => name),
      ...components,
    ].join(" ");
  }

  const cluster = "kube-proxy c2:apiserver+scheduler c1:apiserver+scheduler";
  const oneKubelet = { changed: ["w1"], listed: ["w1", "w2"] };
  const openRollback = { rollback: {} as ChangedNode["rollback"] };
  // prettier-ignore
  const rows: readonly (readonly [string, Facts, readonly string[]])[] = [
    ["a patch as a whole", {}, [`w2 w1 ${cluster}`]],
    ["the kubelets first if one is blamed, and that one first", { kubelets: ["w1"] }, ["w1 w2", cluster]],
    ["nothing if the blamed kubelet is locked", { kubelets: ["w1"], nodes: { w1: { lock: "" } } }, []],
    ["no locked node", { nodes: { w1: { lock: "" }, c1: { lock: "" } } }, ["w2 kube-proxy c2:apiserver+scheduler"]],
    ["no other machine with the same name", { nodes: { w1: { systemUuid: "other" } } }, [`w2 ${cluster}`]],
    ["no kubelet that is back already", oneKubelet, [`w1 ${cluster}`]],
    ["a kubelet whose revert is open", { ...oneKubelet, entries: { w2: openRollback } }, [`w2 w1 ${cluster}`]],
    ["a kubelet that is newer than the snapshot", { ...oneKubelet, justPatched: "w2" }, [`w2 w1 ${cluster}`]],
    ["the kubelets of a finished hop, an unready one first", { listed: [], nodes: { w2: { kubernetesReady: false } } }, [`w2 w1 ${cluster}`]],
    ["no locked kubelet of a finished hop", { listed: [], nodes: { w2: { lock: "" } } }, [`w1 ${cluster}`]],
    ["only the kubelets if nothing else has changed", { members: [] }, ["w2 w1"]],
    ["the failing control-plane node first", { components: ["c1"] }, ["w2 w1 kube-proxy c1:apiserver+scheduler c2:apiserver+scheduler"]],
    ["nothing for a user's add-on", { rollouts: [ofUser] }, []],
    ["the patch for a user's add-on and a component", { rollouts: [ofUser], components: ["c2"] }, [`w2 w1 ${cluster}`]],
    ["the patch for a user's add-on and one of Talos", { rollouts: [ofUser, proxy] }, [`w2 w1 ${cluster}`]],
    ["no control plane of which one node has crossed a minor", { entries: { c1: { from: "1.33.4" } }, changed: [] }, ["kube-proxy"]],
    ["nothing during a pause", { isStopped: true }, []],
    ["nothing of an accepted version", { allow: `retry-fallback:${patch}` }, []],
    ["nothing to a version that is declared broken", { allow: `repair-from:${from}` }, []],
    ["the add-ons and then the kubelets of a minor, but not its control plane", { to: minor }, ["kube-proxy", "w2 w1"]],
    ["the failing components of a minor, but no API server", { to: minor, components: ["c2"] }, ["kube-proxy c2:scheduler c1:scheduler", "w2 w1"]],
    ["no API server of a minor once its node has more", { to: minor, members: ["c1"], components: ["c1"], changed: [] }, ["kube-proxy c1:scheduler"]],
    ["the first API server of a minor", { to: minor, members: ["c1"], images: ["kube-apiserver"], components: ["c1"], changed: [] }, ["kube-proxy c1:apiserver"]],
    ["no second API server of a minor", { to: minor, images: ["kube-apiserver"], components: ["c2"], changed: [] }, ["kube-proxy"]],
  ];
  for (const [title, facts, expected] of rows)
    it(`reverts ${title}`, () => {
      const { kubelets = [], components = [], rollouts = [] } = facts;
      const rounds = planRounds(buildRun(facts), { kubelets, components, rollouts });
      assert.deepEqual(rounds.map(describeRound), expected);
    });

  it("returns the kubelets of a finished hop to the version of the control plane", () => {
    const [round] = planRounds(buildRun({ changed: ["w1"], listed: [] }), {
      kubelets: [],
      components: [],
      rollouts: [],
    });
    const part = { kind: "kubelet", from, to: patch, previousTags: { kubelet: `v${from}` } };
    assert.deepEqual(
      round?.kubelets.map((each) => each.part),
      [part],
    );
  });

  it("reports each node that it leaves out", () => {
    const run = buildRun({ nodes: { w1: { lock: "" } } });
    planRounds(run, { kubelets: [], components: [], rollouts: [] });
    assert.equal(run.summary.refusals.length, 1);
  });
});
