import assert from "node:assert/strict";
import fc from "fast-check";
import { parse } from "yaml";
import { render } from "../../../../provider/errors/render";
import type { Node } from "../../../../provider/model/node";
import type { PendingChange, Plan, Planned, ProfileMove } from "../../../../provider/model/plan";
import type { Request } from "../../../../provider/model/request";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import { isOlder, minorDistance } from "../../../../provider/model/version";
import { makePlan, planCordons, planProfile } from "../../../../provider/plan/make-plan";
import { applyChanges, withoutDeferrals } from "../../../support/apply-changes";
import { farRequest, farStart } from "../../../support/multi-hop-plan";
import { buildRequest, allowing } from "../../../support/request-builder";
import { rowsOf } from "../../../support/rows-of";
import {
  requestedKubernetes,
  requestedTalos,
  snapshots,
} from "../../../support/snapshot-arbitrary";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { fallbackOf, imageOf, nextImage } from "./fallbacks/fallbacks-builder";
import { extendMatrix } from "../../../../provider/releases/matrix";
import { fixedMatrix } from "../../../support/releases";
import { assertLike } from "../../../support/assert-like";

const nothing: Plan = { changes: [], hops: [], hazards: [], lines: [] };
const requested = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const before = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
const osOnly = { upgradeType: "os", kubernetesVersion: undefined } as const;
const k8sOnly = { upgradeType: "k8s", talosVersion: undefined } as const;

function nameOf(change: PendingChange): string {
  return "node" in change ? `${change.kind} ${change.node}` : change.kind;
}

/** The first list is a sub-multiset of the second. */
function assertPartOf(part: readonly string[], all: readonly string[]): void {
  const left = [...all];
  for (const each of part) {
    const index = left.indexOf(each);
    assert.notEqual(index, -1, `${each} is not in ${all.join("; ")}`);
    left.splice(index, 1);
  }
}

function codesOf(planned: Planned): string[] {
  return planned.kind === "plan" ? [] : planned.refusals.map(({ code }) => code);
}

/** Abbreviates nodes as `cp-1` and `w-1`, without the redundant kind. */
function changesOf(planned: Planned): string {
  return planned.plan.changes
    .map(nameOf)
    .join(", ")
    .replaceAll(/upgrade-(?:control-plane-node|worker) /g, "")
    .replaceAll("demo-control-plane-", "cp-")
    .replaceAll("demo-worker-", "w-");
}

function longNameOf(name: string): string {
  return name.replace("cp-", "demo-control-plane-").replace("w-", "demo-worker-");
}

// A cluster, nodes that differ, a request, and its changes or refusals.
const rows = rowsOf(`
  goes Kubernetes, control-plane nodes, workers, profile | | | profile: cluster.yaml | upgrade-kubernetes, cp-1, cp-2, cp-3, w-1, w-2, update-profile
  is empty when nothing is pending              | talosVersion: 1.13.0, kubernetesVersion: 1.35.1 | | |
  leaves Kubernetes out of an upgrade of Talos  | workers: 1 | | upgradeType: os | cp-1, cp-2, cp-3, w-1
  leaves Talos out of an upgrade of Kubernetes  | workers: 1 | | upgradeType: k8s | upgrade-kubernetes
  first undoes the cordon of an interrupted run | workers: 1 | w-1: { unschedulable: true, cordonState: "false" } | upgradeType: k8s | restore-cordon w-1, upgrade-kubernetes
  skips an up-to-date node       | workers: 1 | cp-2: { talosVersion: 1.13.0 } | | cp-1, cp-3, w-1, upgrade-kubernetes
  skips a locked node                      | kubernetesVersion: 1.35.1, workers: 3 | w-2: { lock: in repair } | | cp-1, cp-2, cp-3, w-1, w-3
  upgrades the workers group by group              | kubernetesVersion: 1.35.1, workers: 3 | w-3: { labels: { tier: first } } | workerGroups: [tier=first] | cp-1, cp-2, cp-3, w-3, w-1, w-2
  lets Kubernetes move where Talos runs in containers | eachNode: { platform: container } | | upgradeType: k8s | upgrade-kubernetes
  refuses another Talos for nodes in containers | eachNode: { platform: container } | | | NODE_IN_CONTAINER
  refuses an upgrade that an unread setting was meant to hold | | | unreadSettings: ["other:after"] | SETTING_NOT_READ
  refuses an upgrade with a setting that Pulumi ignores | | | misplacedSettings: [outside] | SETTING_NOT_READ
  accepts an unread setting if nothing is pending | talosVersion: 1.13.0, kubernetesVersion: 1.35.1 | | unreadSettings: ["other:after"] |
  rolls back despite an unread setting | workers: 1 | | kubernetesVersion: 1.34.1, talosVersion: 1.11.6, allow: [downgrade], unreadSettings: ["other:after"] | cp-1, cp-2, cp-3, w-1
  refuses an older Talos                        | workers: 1 | | kubernetesVersion: 1.34.1, talosVersion: 1.11.6 | TALOS_DOWNGRADE
  downgrades if that is allowed               | workers: 1 | | kubernetesVersion: 1.34.1, talosVersion: 1.11.6, allow: [downgrade] | cp-1, cp-2, cp-3, w-1
  refuses a Kubernetes upgrade with a locked node      | | w-2: { lock: in repair } | | NODE_LOCKED
  keeps locked nodes supported: Talos 1.9 accepts Kubernetes up to 1.32 | talosVersion: 1.9.5, kubernetesVersion: 1.32.0 | w-2: { lock: in repair } | talosVersion: 1.10.9, kubernetesVersion: 1.33.6 | KUBERNETES_UNSUPPORTED
`);

/** The fields of a cell in YAML. */
const fieldsIn = (cell = "") => parse(`{ ${cell} }`) as object;

describe("makePlan", () => {
  const current = buildSnapshot({ kubernetesVersion: "1.35.1", workers: 3, controlPlaneNodes: 1 });
  const allow = allowing("control-plane-downtime");
  for (const [title = "", shape, nodes, overrides, expected] of rows) {
    it(title, () => {
      const snapshot = Object.entries(fieldsIn(nodes)).reduce(
        (cluster, [name, facts]) => withNode(cluster, longNameOf(name), facts as Partial<Node>),
        buildSnapshot(fieldsIn(shape)),
      );
      const { allow = [], ...fields } = fieldsIn(overrides) as { allow?: readonly string[] };
      const request: Partial<Request> = { ...fields, allow: allowing(...allow) };
      const sides = { os: osOnly, k8s: k8sOnly, both: {} }[request.upgradeType ?? "both"];
      const planned = makePlan(snapshot, buildRequest({ ...request, ...sides }), {
        profile: before,
      });
      assert.equal(codesOf(planned).join(", ") || changesOf(planned), expected);
    });
  }

  const offline = {
    name: "w-9",
    address: "10.5.1.10",
    role: "worker",
    reason: "no answer",
  } as const;

  it("lists a lock only if something else is pending", () => {
    const locked = withNode(current, "demo-worker-2", { lock: "in repair" });
    const line = "[demo-worker-2 10.5.1.3] locked: in repair, stays at Talos 1.12.0";
    const { lines } = makePlan(locked, buildRequest({ allow })).plan;
    assert.ok(lines.includes(line), lines.join("\n"));
    const others = locked.nodes.map((node) =>
      node.lock === undefined ? { ...node, talosVersion: "1.13.0" } : node,
    );
    assert.deepEqual(makePlan({ ...locked, nodes: others }, buildRequest()).plan, nothing);
  });

  it("merges refusals for several nodes into one that names them all", () => {
    const locked = buildSnapshot({ workers: 3, eachNode: { lock: "in repair" } });
    const planned = makePlan(locked, buildRequest(k8sOnly));
    assert.deepEqual(codesOf(planned), ["NODE_LOCKED"]);
    const [refusal] = planned.kind === "refused" ? planned.refusals : [];
    for (const { name } of locked.nodes)
      assert.ok(render(refusal?.message ?? "").includes(name), name);
  });

  it("gives every reason for a refusal, and still lists the pending changes", () => {
    const single = buildSnapshot({ controlPlaneNodes: 1, workers: 1 });
    const planned = makePlan({ ...single, unreadable: [offline] }, buildRequest());
    assert.deepEqual(codesOf(planned), ["NODE_UNREADABLE", "CONTROL_PLANE_DOWNTIME"]);
    assert.deepEqual([planned.plan.hops.length, planned.plan.lines.length], [2, 7]);
  });

  it("puts all missing hazards into one allow value", () => {
    const start = { talosVersion: "1.10.9", kubernetesVersion: "1.33.6" };
    const snapshot = buildSnapshot({ ...start, controlPlaneNodes: 1 });
    const request = buildRequest({
      ...start,
      talosVersion: "1.11.6",
      allow: allowing("prune-manifests"),
    });
    const planned = makePlan(snapshot, request);
    assert.equal(planned.kind, "refused");
    assert.deepEqual(codesOf(planned), ["CONTROL_PLANE_DOWNTIME", "HAZARD_NOT_ALLOWED"]);
    const line = `pulumi config set allow '["prune-manifests","control-plane-downtime","etcd-minor-crossing@1.11.6"]'`;
    for (const { message } of planned.refusals)
      assert.ok(render(message).endsWith(line), render(message));
    const allowed = [...request.allow, ...allowing(...planned.plan.hazards)];
    assert.equal(makePlan(snapshot, { ...request, allow: allowed }).kind, "plan");
  });

  it("explains control-plane downtime with member count and quorum", () => {
    const messageOf = (controlPlaneNodes: number) => {
      const planned = makePlan(buildSnapshot({ controlPlaneNodes }), buildRequest(osOnly));
      const refusals = planned.kind === "refused" ? planned.refusals : [];
      return refusals.find(({ hazard }) => hazard === "control-plane-downtime")?.message ?? "";
    };
    assert.match(
      render(messageOf(1)),
      /There is one control-plane node: while it reboots, .* are down\./,
    );
    assert.match(render(messageOf(2)), /etcd has 2 voting members and needs 2 of them: /);
    assert.equal(messageOf(3), "");
  });

  it("uses the user's additions to the support matrix", () => {
    const start = buildSnapshot({ talosVersion: "1.14.0", kubernetesVersion: "1.37.0" });
    const request = buildRequest({ talosVersion: "1.16.3", kubernetesVersion: "1.37.0" });
    const entry = {
      hosts: { from: 12, to: 16 },
      kubernetes: { from: 34, to: 39 },
      etcd: "3.7",
      upgradeApi: "lifecycle",
      installers: ["factory"],
      source: "matrix.yaml",
    } as const;
    const talos = [
      { ...entry, minor: "1.15", latest: "1.15.2" },
      { ...entry, minor: "1.16", latest: "1.16.3" },
    ];
    assert.equal(makePlan(start, request, { matrix: fixedMatrix }).kind, "refused");
    const planned = makePlan(start, request, { matrix: extendMatrix(fixedMatrix, { talos }) });
    assert.equal(planned.kind, "plan");
    assert.deepEqual(
      planned.plan.hops.map(({ to }) => to),
      ["1.15.2", "1.16.3"],
    );
  });

  it("carries the hazards that its changes have", () => {
    const single = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const hazardsOf = (request: Partial<Request>) =>
      makePlan(
        single,
        buildRequest({ ...request, allow: [...allowing("prune-manifests"), ...allow] }),
      ).plan.hazards;
    assert.deepEqual(hazardsOf({}), ["control-plane-downtime", "prune-manifests"]);
    assert.deepEqual(hazardsOf(osOnly), ["control-plane-downtime"]);
  });
});

describe("a multi-hop upgrade", () => {
  const request = buildRequest(farRequest);

  it("is planned in hops that each start from the result of the previous one", () => {
    const { plan, kind } = makePlan(buildSnapshot(farStart), request, { matrix: fixedMatrix });
    assert.equal(kind, "plan");
    assert.deepEqual(
      plan.hops.map((hop) => `${hop.kind} ${hop.from} → ${hop.to}`),
      [
        "kubernetes 1.30.4 → 1.31.14",
        "kubernetes 1.31.14 → 1.32.13",
        "talos 1.9.5 → 1.10.9",
        "kubernetes 1.32.13 → 1.33.13",
        "talos 1.10.9 → 1.11.6",
        "kubernetes 1.33.13 → 1.34.11",
        "talos 1.11.6 → 1.12.11",
        "kubernetes 1.34.11 → 1.35.9",
        "talos 1.12.11 → 1.13.0",
        "kubernetes 1.35.9 → 1.36.1",
      ],
    );
    for (const hop of plan.hops) {
      assert.equal(hop.changes.length, hop.kind === "talos" ? 5 : 1);
      for (const change of hop.changes)
        assert.deepEqual([change.from, change.to], [hop.from, hop.to]);
    }
  });

  const requests: readonly [string, Partial<Request>][] = [
    ["as it is", {}],
    ["with another schematic", { schematicId: "ef".repeat(32) }],
    [
      "of some nodes only",
      {
        nodes: ["demo-control-plane-2", "demo-worker-1"],
        kubernetesVersion: "1.32.4",
        talosVersion: "1.10.9",
      },
    ],
  ];
  for (const [title, other] of requests) {
    it(`${title}: replanning at every intermediate state yields the rest of the plan`, () => {
      const overrides = { ...request, ...other };
      const planned = makePlan(buildSnapshot(farStart), overrides);
      assert.equal(planned.kind, "plan", JSON.stringify(planned));
      const changes = withoutDeferrals(planned.plan);
      assert.ok(changes.length >= 4);
      const end = changes.reduce((cluster, change, index) => {
        const left = withoutDeferrals(makePlan(cluster, overrides).plan);
        assert.deepEqual(left, changes.slice(index));
        return applyChanges(cluster, [change]);
      }, buildSnapshot(farStart));
      assert.deepEqual(makePlan(end, overrides).plan, nothing);
    });
  }
});

describe("every plan", () => {
  const requests = fc
    .record({
      talosVersion: requestedTalos,
      kubernetesVersion: requestedKubernetes,
      upgradeType: fc.constantFrom("k8s" as const, "os" as const, "both" as const),
      schematicId: fc.option(fc.constant("ef".repeat(32)), { nil: undefined }),
      allow: fc.constantFrom([], allowing("control-plane-downtime")),
    })
    .map(({ upgradeType, talosVersion, kubernetesVersion, ...overrides }): Request =>
      buildRequest({
        ...overrides,
        upgradeType,
        talosVersion: upgradeType === "k8s" ? undefined : talosVersion,
        kubernetesVersion: upgradeType === "os" ? undefined : kubernetesVersion,
        profile: "cluster.yaml",
      }),
    );
  const profile = { talosVersion: "1.11.0", kubernetesVersion: "1.33.0" };

  /** The profile's text once it was updated. */
  function updated(request: Request) {
    return {
      talosVersion: request.talosVersion ?? profile.talosVersion,
      kubernetesVersion: request.kubernetesVersion ?? profile.kubernetesVersion,
    };
  }

  it("leaves nothing pending after it is applied", () => {
    let ran = 0;
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const planned = makePlan(snapshot, request, { profile });
        if (planned.kind === "refused") return;
        ran++;
        const after = applyChanges(snapshot, planned.plan.changes);
        assert.deepEqual(makePlan(after, request, { profile: updated(request) }), {
          kind: "plan",
          plan: nothing,
        });
      }),
      { numRuns: 200 },
    );
    assert.ok(ran > 100, `only ${String(ran)} plans could run`);
  });

  it("can be applied one change at a time without adding changes", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const planned = makePlan(snapshot, request, { profile });
        if (planned.kind === "refused") return;
        planned.plan.changes.reduce((cluster, change, index) => {
          const left = makePlan(cluster, request, { profile });
          assert.equal(left.kind, "plan");
          assertPartOf(
            left.plan.changes.map(nameOf),
            planned.plan.changes.slice(index).map(nameOf),
          );
          return applyChanges(cluster, [change]);
        }, snapshot);
      }),
      { numRuns: 100 },
    );
  });

  it("orders cordons, hops, then the profile; within a hop, control-plane nodes first, by name", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const { changes, hops } = makePlan(snapshot, request, { profile }).plan;
        const ofHops = hops.flatMap((hop) => hop.changes);
        const cordons = changes.filter(({ kind }) => kind === "restore-cordon");
        const last = changes.filter(({ kind }) => kind === "update-profile");
        assert.deepEqual(changes, [...cordons, ...ofHops, ...last]);
        for (const hop of [cordons, ...hops.map((each) => each.changes)]) {
          const names = hop.map(nameOf);
          assert.deepEqual(names, names.toSorted());
          assert.equal(new Set(names).size, names.length);
        }
      }),
    );
  });

  it("never skips a minor, downgrades, or changes an up-to-date node", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const planned = makePlan(snapshot, request, { profile });
        if (planned.kind === "refused") return;
        for (const { changes, to } of planned.plan.hops) {
          for (const change of changes) {
            assert.equal(change.to, to);
            assert.ok(!isOlder(change.to, change.from));
            // Kubelets alone may lag behind their API server by more (Kubernetes, Version Skew Policy).
            const isSmall = minorDistance(change.from, change.to) <= 1;
            assert.ok(isSmall || change.kind === "upgrade-kubernetes");
            const isImage =
              change.kind !== "upgrade-kubernetes" && request.schematicId !== undefined;
            assert.ok(isImage || isOlder(change.from, change.to));
          }
        }
      }),
    );
  });

  it("keeps every extension unless a schematic is requested", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        for (const change of makePlan(snapshot, request, { profile }).plan.changes) {
          if (!("image" in change)) continue;
          const node = snapshot.nodes.find(({ name }) => name === change.node);
          const schematic = request.schematicId ?? node?.schematic?.id;
          if (schematic !== undefined) assert.ok(change.image.includes(`/${schematic}:`));
          if (schematic === undefined) assert.deepEqual(node?.extensions, []);
          assert.ok(change.image.endsWith(`:v${change.to}`));
        }
      }),
    );
  });

  it("does not depend on the order in which the cluster was listed", () => {
    const listed = snapshots.chain((snapshot) =>
      fc
        .record({
          nodes: fc.shuffledSubarray([...snapshot.nodes], { minLength: snapshot.nodes.length }),
          etcd: fc.shuffledSubarray([...snapshot.etcd], { minLength: snapshot.etcd.length }),
          kubeProxy: fc.shuffledSubarray([...snapshot.kubeProxy], {
            minLength: snapshot.kubeProxy.length,
          }),
        })
        .map((lists) => ({ snapshot, shuffled: { ...snapshot, ...lists } })),
    );
    fc.assert(
      fc.property(listed, requests, ({ snapshot, shuffled }, request) => {
        assert.deepEqual(
          makePlan(shuffled, request, { profile }),
          makePlan(snapshot, request, { profile }),
        );
      }),
    );
  });

  it("does not depend on volatile state: boot ID, leader, indexes, readiness", () => {
    fc.assert(
      fc.property(snapshots, requests, (snapshot, request) => {
        const later: ClusterSnapshot = {
          ...snapshot,
          nodes: snapshot.nodes.map((node) => ({
            ...node,
            bootId: "another-boot",
            stage: "booting",
            machineReady: false,
            kubernetesReady: false,
          })),
          etcd: snapshot.etcd.map((view) => ({
            ...view,
            leaderId: snapshot.etcd.at(-1)?.memberId ?? "",
            raftTerm: view.raftTerm + 1,
            raftIndex: view.raftIndex + 1000,
          })),
        };
        assert.deepEqual(
          makePlan(later, request, { profile }),
          makePlan(snapshot, request, { profile }),
        );
      }),
    );
  });
});

describe("planCordons", () => {
  const cases: readonly [string, Partial<Node>, boolean | undefined][] = [
    ["leaves cordons alone that are not ours", { unschedulable: true }, undefined],
    ["uncordons what was schedulable", { unschedulable: true, cordonState: "false" }, false],
    ["keeps a cordon that was there before", { unschedulable: true, cordonState: "true" }, true],
    ["does not cordon a node again that was uncordoned since", { cordonState: "true" }, false],
  ];
  for (const [title, facts, staysCordoned] of cases) {
    it(title, () => {
      const node = "demo-worker-1";
      assert.deepEqual(
        planCordons(withNode(buildSnapshot(), node, facts)),
        staysCordoned === undefined ? [] : [{ kind: "restore-cordon", node, staysCordoned }],
      );
    });
  }
});

describe("annotations of earlier upgrades", () => {
  const node = "demo-worker-1";
  const clear = `lift-fallback ${node}`;
  const standing = { fallback: fallbackOf(node, { image: imageOf("1.14.0") }) };
  const behind = { fallback: fallbackOf(node), talosVersion: "1.12.0" };
  const attempt = { image: nextImage, bootId: "boot-6" };
  const cases: readonly [string, Partial<Node>, readonly string[], readonly string[]][] = [
    [
      "are removed from a node that runs the image it fell back from",
      { fallback: fallbackOf(node) },
      [],
      [clear],
    ],
    ["are removed after an attempt that succeeded or was abandoned", { attempt }, [], [clear]],
    ["stay while the fallback is active", standing, [], []],
    ["are removed if allow retries the node", standing, [node], [clear]],
    ["stay on a node that is about to be upgraded", behind, [node], [`upgrade-worker ${node}`]],
  ];
  for (const [title, facts, retryFallback, changes] of cases) {
    it(title, () => {
      const snapshot = withNode(buildSnapshot(requested), node, facts);
      const { plan } = makePlan(
        snapshot,
        buildRequest({ allow: allowing(...retryFallback.map((name) => `retry-fallback:${name}`)) }),
      );
      assert.deepEqual(plan.changes.map(nameOf), changes);
      const after = applyChanges(snapshot, plan.changes);
      assert.deepEqual(makePlan(after, buildRequest()).plan.changes, []);
    });
  }

  it("are listed by node, or counted if there are too many lines", () => {
    const linesOf = (workers: number) => {
      const annotated = { workers, eachNode: { fallback: fallbackOf("any") } };
      return makePlan(buildSnapshot({ ...requested, ...annotated }), buildRequest()).plan.lines;
    };
    assertLike(linesOf(1).at(-1), `remove … annotation … node ${node}`);
    assert.deepEqual(linesOf(60), [
      "back up etcd before the first change",
      "remove the upgrade annotations from 63 nodes",
    ]);
  });
});

describe("planProfile", () => {
  const { nodes } = buildSnapshot();
  const upgraded = nodes.map((node) => ({ ...node, talosVersion: "1.13.0" }));
  const profile = "cluster.yaml";
  const canary = { profile, nodes: ["demo-worker-1"] };
  const oldTalos = { ...requested, talosVersion: "1.12.0" };
  const move: ProfileMove = { component: "Talos", from: "1.12.0", to: "1.13.0" };
  const other: ProfileMove = { component: "Kubernetes", from: "1.36.0", to: "1.35.1" };
  const cases: readonly [
    string,
    Partial<Request>,
    typeof requested | undefined,
    typeof nodes,
    readonly ProfileMove[],
  ][] = [
    ["has nothing to do if the profile matches the request", { profile }, requested, nodes, []],
    ["moves Talos", { profile }, oldTalos, nodes, [move]],
    [
      "moves Kubernetes",
      { profile },
      { ...requested, kubernetesVersion: "1.36.0" },
      nodes,
      [other],
    ],
    [
      "keeps the version that the request does not set",
      { profile, ...k8sOnly },
      oldTalos,
      nodes,
      [],
    ],
    ["keeps the Talos version while excluded nodes run another", canary, oldTalos, nodes, []],
    ["updates the Talos version if excluded nodes run it too", canary, oldTalos, upgraded, [move]],
    ["is empty if the request has no profile", {}, oldTalos, nodes, []],
    ["is empty if the profile was not read", { profile }, undefined, nodes, []],
  ];
  for (const [title, request, named, all, moves] of cases) {
    it(title, () => {
      assert.deepEqual(
        planProfile(buildRequest(request), named, all),
        moves.length === 0 ? [] : [{ kind: "update-profile", path: profile, moves }],
      );
    });
  }
});
