import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import {
  describeBlockers,
  describeView,
  planFailureAsJson,
  verdictOf,
  viewAsJson,
  viewOf,
} from "../../../../cli/plan/view";
import type { Finding } from "../../../../provider/model/plan";
import { makePlan } from "../../../../provider/plan/make-plan";
import { assertLike } from "../../../support/assert-like";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { refusal } from "../path/example-summary";
import { colouredPaint, plainPaint } from "../command-line/paint";
import { blocker, idle, note, view } from "./example-view";
import { buildUpgradeState } from "../../provider/state/build-record";

const warning: Finding = { ...note, severity: "warning" };

describe("viewOf", () => {
  const snapshot = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.11.6" });
  const request = buildRequest();
  const state = buildUpgradeState(snapshot);

  it("contains the plan, drift and findings, blockers first", () => {
    const planned = makePlan(snapshot, request);
    const findings = [note, warning, blocker];
    assert.deepEqual(viewOf({ snapshot, planned, state, findings }, request), {
      clusterUid: snapshot.clusterUid,
      plan: planned.plan,
      refusals: [],
      drift: [
        {
          name: "demo-worker-1",
          address: "10.5.1.2",
          text: "lagging: Talos 1.11.6, most nodes run 1.12.0",
        },
      ],
      held: [],
      findings: [blocker, warning, note],
    });
  });

  it("contains the refusals", () => {
    const downgrade = buildRequest({ kubernetesVersion: "1.33.0" });
    const planned = makePlan(snapshot, downgrade);
    const { refusals } = viewOf({ snapshot, planned, state, findings: [] }, downgrade);
    assert.ok(refusals.some(({ code }) => code === "KUBERNETES_DOWNGRADE"));
  });
});

describe("verdictOf", () => {
  it("distinguishes nothing, pending and refused", () => {
    assert.equal(verdictOf(idle), "nothing");
    assert.equal(verdictOf({ ...idle, findings: [note, warning] }), "nothing");
    const underWay: Finding = { ...warning, code: "upgrade-under-way" };
    assert.equal(verdictOf({ ...idle, findings: [underWay] }), "pending");
    assert.equal(verdictOf(view), "pending");
    assert.equal(verdictOf({ ...view, findings: [note, warning] }), "pending");
    assert.equal(verdictOf({ ...view, findings: [warning, blocker] }), "refused");
    assert.equal(verdictOf({ ...view, refusals: [refusal] }), "refused");
  });
});

describe("describeView", () => {
  it("matches the golden output: the lines of the preview, then the findings", () => {
    const seen = { ...view, findings: [blocker, { ...note, severity: "warning" as const }, note] };
    assert.equal(
      describeView(seen, plainPaint),
      `2 hops, 1 reboot
hop 1 of 2: Kubernetes 1.34.1 → 1.35.1

Before you upgrade
blocker  [worker-1] PodDisruptionBudget shop/web allows no disruptions. Add a replica to shop/web. (drain-blocked-by-budget)
warning  Cannot check whether the image exists. The nodes pull it first. (image-unknown)

Notes
note     Cannot check whether the image exists. The nodes pull it first. (image-unknown)
`,
    );
  });

  it("shows drift where nothing is pending", () => {
    assertLike(
      describeView(idle, plainPaint),
      `Nothing to do …

Drift
[worker-1 10.1.0.0] lagging: Talos 1.11.6, most nodes run 1.12.0
`,
    );
  });

  it("prints nothing if there are only refusals", () => {
    const refused = { ...idle, drift: [], refusals: [refusal] };
    assert.equal(describeView(refused, plainPaint), "");
  });

  it("prints the same text with colours", () => {
    const seen = { ...view, findings: [blocker, note] };
    const coloured = describeView(seen, colouredPaint);
    assert.ok(coloured.includes("\u001b[31mblocker\u001b[39m"));
    assert.equal(stripVTControlCharacters(coloured), describeView(seen, plainPaint));
  });
});

describe("describeBlockers", () => {
  it("counts the blockers", () => {
    assert.equal(describeBlockers({ ...view, findings: [note] }, plainPaint), "");
    assert.equal(
      describeBlockers(
        { ...view, findings: [blocker, { ...blocker, code: "other" }, note] },
        plainPaint,
      ),
      "Refused: 2 blockers among the findings.\n",
    );
  });
});

describe("viewAsJson", () => {
  it("includes every field", () => {
    const nearest = { talos: "1.12.4", kubernetes: "1.35.1" };
    const seen = {
      ...view,
      refusals: [refusal, { ...refusal, nearest }],
      findings: [blocker, note],
    };
    assert.deepEqual(viewAsJson(seen), {
      verdict: "refused",
      held: [],
      gate: null,
      clusterUid: "0b7c9c52-5d5e-4b63-9d8e-6a5f1f3f9d11",
      plan: ["2 hops, 1 reboot", "hop 1 of 2: Kubernetes 1.34.1 → 1.35.1"],
      hops: [
        {
          kind: "kubernetes",
          from: "1.34.1",
          to: "1.35.1",
          reason: "the requested version",
          hazards: [],
          nodes: [],
        },
        {
          kind: "talos",
          from: "1.12.0",
          to: "1.13.0",
          reason: "the requested version; nothing stable of 1.13 is known here",
          hazards: ["control-plane-downtime"],
          nodes: ["control-plane-1"],
        },
      ],
      hazards: ["control-plane-downtime"],
      refusals: [
        { code: "CONTROL_PLANE_DOWNTIME", message: "The API would be down.", nearest: null },
        { code: "CONTROL_PLANE_DOWNTIME", message: "The API would be down.", nearest },
      ],
      drift: [{ node: "worker-1", text: "lagging: Talos 1.11.6, most nodes run 1.12.0" }],
      findings: [blocker, { ...note, node: null }],
    });
  });
});

describe("planFailureAsJson", () => {
  it("has the same shape as a plan", () => {
    const failure = planFailureAsJson({ code: "CLUSTER_UNREACHABLE", message: "It is away." });
    assert.deepEqual(Object.keys(failure), Object.keys(viewAsJson(view)));
    assert.equal(failure.verdict, "refused");
    assert.deepEqual(failure.refusals, [
      { code: "CLUSTER_UNREACHABLE", message: "It is away.", nearest: null },
    ]);
  });
});
