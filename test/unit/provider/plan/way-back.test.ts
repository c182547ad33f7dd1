import assert from "node:assert/strict";
import { withChanges } from "../../../../provider/model/changes/hop-changes";
import type { Hop } from "../../../../provider/model/plan";
import type { BegunUpgrade } from "../../../../provider/model/unresolved";
import { makePlan } from "../../../../provider/plan/make-plan";
import { kubeletsToRevertFirst } from "../../../../provider/plan/way-back";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { talosHop } from "../model/changes/recorded-hops";

describe("the plan after a failed update", () => {
  const snapshot = buildSnapshot({ talosVersion: "1.13.6", kubernetesVersion: "1.35.4" });
  const talos = { kind: "talos", from: "1.13.4", to: "1.13.6" } as const;
  const patch = { kind: "kubernetes", from: "1.35.1", to: "1.35.4" } as const;
  const minor = { ...patch, from: "1.34.1" };
  const rows: readonly [string, readonly BegunUpgrade[], string, string][] = [
    ["reverts Talos first if it failed", [patch, talos], "1.13.4 1.35.1", "1.13.4 1.35.1"],
    ["reverts Kubernetes first if it failed", [talos, patch], "1.13.4 1.35.1", "1.35.1 1.13.4"],
    ["replaces the failed component first", [patch, talos], "1.13.9 1.35.6", "1.13.9 1.35.6"],
    ["reverts only the earlier hop", [patch, talos], "1.13.6 1.35.1", "1.35.1"],
    ["keeps a finished Kubernetes minor", [minor, talos], "1.13.4 1.34.1", "1.13.4"],
    ["refuses that minor alone", [minor], "1.13.6 1.34.1", "KUBERNETES_DOWNGRADE"],
    ["refuses an older Talos", [talos], "1.13.2 1.35.4", "TALOS_DOWNGRADE"],
    ["refuses what an earlier update installed", [talos], "1.13.6 1.35.1", "KUBERNETES_DOWNGRADE"],
    ["refuses it along with the way back", [talos], "1.13.4 1.35.1", "TALOS_DOWNGRADE"],
    [
      "refuses a later manual upgrade",
      [{ ...talos, to: "1.13.5" }],
      "1.13.4 1.35.4",
      "TALOS_DOWNGRADE",
    ],
  ];
  for (const [title, upgrades, requested, expected] of rows)
    it(title, () => {
      const [talosVersion, kubernetesVersion] = requested.split(" ");
      const wayBack = { kind: upgrades.at(-1)?.kind ?? assert.fail(), upgrades };
      const planned = makePlan(snapshot, buildRequest({ talosVersion, kubernetesVersion }), {
        wayBack,
      });
      const result =
        planned.kind === "plan"
          ? planned.plan.hops.map(({ to }) => to)
          : planned.refusals.map(({ code }) => code);
      assert.equal(result.join(" "), expected);
    });
});

describe("kubeletsToRevertFirst", () => {
  for (const [title, kind, to, failed, expected] of [
    ["Talos goes back, the failed one first", "talos", "1.13.0", ["b"], ["b", "a"]],
    ["Talos goes back, the newest first", "talos", "1.13.0", ["a", "b"], ["a", "b"]],
    ["no kubelet is a suspect", "talos", "1.13.0", [], []],
    ["a fixed Talos is requested", "talos", "1.13.5", ["b"], []],
    ["Kubernetes goes back first", "kubernetes", "1.13.0", ["b"], []],
  ] as const)
    it(`returns [${expected.join()}] if ${title}`, () => {
      const last = withChanges(talosHop, { kind: "kubelet", nodes: failed }, { hasFailed: true });
      const next = { kind, to, changes: [{ from: talosHop.to, to }] } as unknown as Hop;
      assert.deepEqual(
        kubeletsToRevertFirst([next], last).map(({ node }) => node),
        expected,
      );
    });
});
