import assert from "node:assert/strict";
import type { Node } from "../../../../../provider/model/node";
import type { Plan } from "../../../../../provider/model/plan";
import type { Request } from "../../../../../provider/model/request";
import {
  activeDiagnostics,
  bootingNodes,
  clockSkew,
  closedWindows,
  manualCordons,
  nodesAhead,
  stagedConfigurations,
} from "../../../../../provider/preflight/rules/nodes";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { healthyCluster, inputOf, now } from "../../../../support/preflight-cluster";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import { readFacts } from "../../../../../provider/preflight/read-facts";
import { kubernetesMoves } from "../../../../../provider/preflight/facts";

const names = buildSnapshot().nodes.map(({ name }) => name);

/** The findings if the first node renewed its Lease this long ago, by its clock, and the others just now. */
function found(agoMs: number, othersAgoMs = 3_000, tookMs = 0) {
  const renewals = names.map((node, index) => ({
    node,
    renewedAt: now - (index === 0 ? agoMs : othersAgoMs),
  }));
  return clockSkew(
    buildFacts({ leases: { requestedAt: now, respondedAt: now + tookMs, renewals } }),
  );
}

describe("rule staged-configurations", () => {
  it("warns of one that a reboot activates, also after a Kubernetes hop", () => {
    const { plan } = buildFacts();
    const staged = { fields: ["machine.env"], images: {}, settings: [], digest: "" };
    const snapshot = withNode(buildSnapshot(), "demo-worker-1", { staged });
    const summarize = ({ changes }: Pick<Plan, "changes">) =>
      stagedConfigurations(buildFacts({ snapshot, plan: { ...plan, changes } }));
    for (const changes of [plan.changes, plan.changes.toReversed()])
      assertLike(
        summarize({ changes }).map(({ severity, node, message }) => [severity, node, message]),
        [["warning", "demo-worker-1", "… machine.env."]],
      );
    assert.deepEqual(summarize({ changes: kubernetesMoves(plan) }), []);
  });
});

describe("rule clock-skew", () => {
  it("tolerates five seconds ahead, and thirty behind the ten-second renewal interval", () => {
    assert.deepEqual(found(-5_000), []);
    assert.deepEqual(found(40_000), []);
    assertLike(
      [...found(-6_000), ...found(45_000)].map(({ node, message }) => [node, message]),
      [
        [names[0], `… ${names[0] ?? ""} … 6 s ahead …`],
        [names[0], `… ${names[0] ?? ""} … 35 s behind …`],
      ],
    );
  });

  it("does not treat a slow response as a fast clock", () => {
    assert.deepEqual(found(-6_000, -6_000, 10_000), []);
  });

  it("suspects the local clock if all nodes have the same offset", () => {
    assertLike(
      found(-3_600_000, -3_605_000).map(({ node, message }) => [node, message]),
      [[undefined, "… all nodes … 3600 s ahead … this machine … wrong."]],
    );
  });

  it("names each node if their offsets differ", () => {
    assert.equal(found(-3_600_000, -60_000).length, names.length);
  });

  it("ignores nodes that are not Ready and Leases without a node", () => {
    const snapshot = withNode(buildSnapshot(), names[0] ?? "", { kubernetesReady: false });
    const renewals = [names[0] ?? "", "gone"].map((node) => ({ node, renewedAt: now - 900_000 }));
    const leases = { requestedAt: now, respondedAt: now, renewals };
    assert.deepEqual(clockSkew(buildFacts({ snapshot, leases })), []);
  });
});

describe("rule nodes-ahead", () => {
  const snapshot = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.13.2" });

  function found(request: Partial<Request>) {
    return nodesAhead(buildFacts({ snapshot, request: buildRequest(request) })).map(
      ({ severity, node }) => [severity, node],
    );
  }

  it("warns of a node that is newer than requested", () => {
    assert.deepEqual(found({ talosVersion: "1.13.0" }), [["warning", "demo-worker-1"]]);
    assert.deepEqual(found({ talosVersion: "1.13.2" }), []);
    assert.deepEqual(found({ talosVersion: undefined }), []);
  });

  it("only notes it if downgrades are allowed, and ignores nodes that are not requested", () => {
    const allow = allowing("downgrade");
    assert.deepEqual(found({ talosVersion: "1.13.0", allow }), [["note", "demo-worker-1"]]);
    assert.deepEqual(found({ talosVersion: "1.13.0", nodes: ["demo-worker-2"] }), []);
  });
});

describe("rule manual-cordons", () => {
  function found(facts: Partial<Node>) {
    const snapshot = withNode(buildSnapshot(), "demo-worker-1", facts);
    return manualCordons(buildFacts({ snapshot })).map(({ severity, node }) => [severity, node]);
  }

  const noted = [["note", "demo-worker-1"]];

  it("notes a cordon that is not ours, and one that was there before ours", () => {
    assert.deepEqual(found({ unschedulable: true }), noted);
    assert.deepEqual(found({ unschedulable: true, cordonState: "true" }), noted);
  });

  it("ignores cordons by this tool and by Talos", () => {
    assert.deepEqual(found({ unschedulable: true, cordonState: "false" }), []);
    assert.deepEqual(found({ unschedulable: true, cordonedByTalos: true }), []);
    assert.deepEqual(found({ unschedulable: false, cordonState: "true" }), []);
  });
});

describe("rule closed-windows", () => {
  const maintenanceWindows = [
    { days: ["sat"], start: 1_320, end: 300, timeZone: "Europe/Berlin" },
  ] as const;

  const found = (time: string, request = buildRequest({ maintenanceWindows })) =>
    closedWindows({ request, now: Date.parse(time) });

  it("notes when an upgrade may begin", () => {
    const [finding, ...others] = found("2026-12-18T12:00:00Z");
    assert.deepEqual(others, []);
    assert.equal(finding?.severity, "note");
    assert.match(finding.message, /until sat 22:00 \(Europe\/Berlin\)\. /);
  });

  it("reports nothing if a window is open or none is configured", () => {
    assert.deepEqual(found("2026-12-19T22:00:00Z"), []);
    assert.deepEqual(found("2026-12-18T12:00:00Z", buildRequest()), []);
  });
});

describe("bootingNodes", () => {
  const attempt = { image: "installer:v1.13.0", bootId: "1" };
  const cases = [
    ["only an extension service", ["ext-nut-client"], 0, {}, "blocker"],
    ["the kubelet too", ["ext-nut-client", "kubelet"], 10_000, {}, "warning"],
    ["the kubelet for five minutes", ["kubelet"], 300_000, {}, "blocker"],
    [
      "an extension service right after our reboot",
      ["ext-nut-client"],
      10_000,
      { attempt },
      "warning",
    ],
    ["no known service", [], 0, {}, "warning"],
  ] as const;
  for (const [title, ids, agoMs, facts, severity] of cases) {
    it(`reports a ${severity} for a node that waits for ${title}`, () => {
      const pendingServices = ids.map((id) => ({
        id,
        state: "Waiting",
        lastEvent: "",
        lastEventAt: now - agoMs,
      }));
      const snapshot = withNode(buildSnapshot(), "demo-worker-1", {
        ...facts,
        stage: "booting",
        pendingServices,
      });
      assert.deepEqual(
        bootingNodes({ ...buildFacts(), snapshot, now }).map((finding) => finding.severity),
        [severity],
      );
    });
  }
});

describe("activeDiagnostics", () => {
  it("quotes what Talos reports on a node", async () => {
    const input = inputOf(healthyCluster());
    const { name, address } = input.snapshot.nodes[1] ?? assert.fail();
    const diagnostics = (node: string): Promise<readonly string[]> =>
      Promise.resolve(node === address ? ["CSR is not approved"] : []);
    const ports = { ...input.ports, talos: { ...input.ports.talos, diagnostics } };
    const [finding, ...others] = activeDiagnostics(await readFacts({ ...input, ports }));
    assert.match(finding?.message ?? "", /CSR is not approved/);
    assert.deepEqual([finding?.severity, finding?.node, others], ["warning", name, []]);
  });
});
