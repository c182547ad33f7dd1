import assert from "node:assert/strict";
import type { Advisory } from "../../../../provider/model/releases";
import type { Request } from "../../../../provider/model/request";
import { makePlan } from "../../../../provider/plan/make-plan";
import { advisoryFinding, matchAdvisories } from "../../../../provider/releases/advisories";
import { blockIfAvoidable } from "../../../../provider/releases/avoidable-advisories";
import { builtInMatrix as matrix } from "../../../../provider/releases/matrix";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { withAllowScope } from "../../../../provider/plan/allow-scope";
import { applyOverrules } from "../../../../provider/plan/overruled";

const running = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const snapshot = buildSnapshot(running);
const nodes = snapshot.nodes.map((node) => ({ ...node, extensions: [], documents: [] }));
const warning: Advisory = {
  ...{ code: "own-defect", message: "", remedy: "", source: "" },
  ...{ component: "talos", from: "*", to: "1.13.4", severity: "warning", when: { role: "worker" } },
};

function findingFor(advisory: Partial<Advisory>, request: Partial<Request>, isWayOut = false) {
  const { hops } = makePlan(snapshot, buildRequest({ ...running, ...request })).plan;
  const [match = assert.fail()] = matchAdvisories([{ ...warning, ...advisory }], hops, nodes);
  return advisoryFinding(
    blockIfAvoidable(match, { hops, nodes, matrix, isWayOut: () => isWayOut }),
  );
}

describe("blockIfAvoidable", () => {
  const [talos, kubernetes] = [{ talosVersion: "1.13.4" }, { kubernetesVersion: "1.35.4" }];
  const ofKubernetes = { component: "kubernetes", to: "*" } as const;
  // prettier-ignore
  const rows: readonly [string, Partial<Advisory>, Partial<Request>, string, isWayOut?: true][] = [
    ["a later patch fixes it", {}, talos, "blocker"],
    ["only a later minor fixes it", { to: ">=1.13.4 <1.14.0" }, talos, "warning"],
    ["it has no condition", { when: undefined }, talos, "warning"],
    ["it is a note", { severity: "note" }, talos, "note"],
    ["its hazard is allowed", { hazard: "manual-step" }, talos, "warning"],
    ["the hop is the way out", {}, talos, "warning", true],
    ["a patch of Kubernetes fixes it", { ...ofKubernetes, to: "1.35.4" }, kubernetes, "blocker"],
    ["a patch of the running Talos fixes it", { ...ofKubernetes, talos: "1.13.0 - 1.13.3" }, kubernetes, "blocker"],
    ["no patch of the running Talos does", { ...ofKubernetes, talos: "<1.14.0" }, kubernetes, "warning"],
  ];
  for (const [title, advisory, request, severity, isWayOut] of rows)
    it(`gives a ${severity} if ${title}`, () => {
      assert.equal(findingFor(advisory, request, isWayOut).severity, severity);
    });

  it("lets an advisory of newer release data be overruled", () => {
    const request = withAllowScope(
      buildRequest({ ...running, ...talos, allow: allowing("overrule:advisories@1.13.4") }),
      snapshot,
      undefined,
    );
    const [finding] = applyOverrules([findingFor({}, talos)], { request, plan: { hops: [] } });
    assert.equal(finding?.severity, "warning");
  });
});
