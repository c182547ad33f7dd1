import assert from "node:assert/strict";
import { makePlan, type PlanContext } from "../../../../provider/plan/make-plan";
import { fixedMatrix as matrix } from "../../../support/releases";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

describe("the plan after a pending installation of Talos 1.13.4", () => {
  const snapshot = buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
  const planFor = (talosVersion: string, context: PlanContext = {}) =>
    makePlan(snapshot, buildRequest({ talosVersion, kubernetesVersion: "1.35.1" }), {
      matrix,
      ...context,
    });
  const first = planFor("1.13.4").plan.changes.find((change) => "image" in change);
  const { node, address, image } = first ?? assert.fail();
  const installation = { node, address, image, isComplete: true };
  const other = { node: "other", address, image, from: "1.13.0", isControlPlane: false };

  it("boots it on that node alone, and then installs a newer patch", () => {
    const { kind, plan } = planFor("1.13.5", { installations: [installation] });
    assert.equal(kind, "plan");
    assert.deepEqual(
      plan.hops.map(({ to, changes }) => [to, changes.length]),
      [
        ["1.13.4", 1],
        ["1.13.5", snapshot.nodes.length],
      ],
    );
  });

  const refused: readonly [string, string, PlanContext][] = [
    ["an older patch is requested", "1.13.3", {}],
    ["it is held back", "1.13.5", { rejected: [{ ...other, kind: "rolled-back", bootId: "" }] }],
    ["another node has failed on it", "1.13.5", { changed: [{ ...other, hasFailed: true }] }],
    [
      "it is another image",
      "1.13.5",
      { installations: [{ ...installation, image: "example.org/installer:v1.13.4" }] },
    ],
  ];
  for (const [title, version, context] of refused)
    it(`is refused if ${title}`, () => {
      const planned = planFor(version, { installations: [installation], ...context });
      assert.ok(planned.kind === "refused");
      assert.deepEqual(
        planned.refusals.map(({ code }) => code),
        ["INSTALLATION_PENDING"],
      );
    });
});
