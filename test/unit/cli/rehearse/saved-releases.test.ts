import assert from "node:assert/strict";
import {
  restoreReleases,
  savedReleasesSchema,
  saveReleases,
} from "../../../../cli/rehearse/saved-releases";
import type { SupportMatrix } from "../../../../provider/model/releases";
import { makePlan } from "../../../../provider/plan/make-plan";
import { extendMatrix } from "../../../../provider/releases/matrix";
import { fixedMatrix } from "../../../support/releases";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

function targets(matrix: SupportMatrix): readonly string[] {
  const request = buildRequest({ talosVersion: "1.14.2", kubernetesVersion: "1.36.1" });
  return makePlan(buildSnapshot(), request, { matrix }).plan.hops.map(({ to }) => to);
}

describe("the release data of a saved cluster", () => {
  it("gives the same path as the user's file did, and holds none of its text", () => {
    const texts = { code: "private", problem: "private", remedy: "private", source: "private" };
    const edge = { from: "<1.12.11", to: ">=1.13.0", cluster: "any", effect: "avoid" } as const;
    const matrix = extendMatrix(fixedMatrix, { badReleases: [{ ...edge, ...texts }] });
    const text = JSON.stringify(saveReleases(matrix));
    assert.doesNotMatch(text, /private/);
    const restored = restoreReleases({
      releases: savedReleasesSchema.parse(JSON.parse(text)),
      plan: [],
      nodes: [],
    });
    assert.notDeepEqual(targets(matrix), targets(fixedMatrix));
    assert.deepEqual(targets(restored.matrix), targets(matrix));
  });

  it("is taken from the plan if an earlier release saved none", () => {
    const plan = ["Kubernetes: 1.34.1 → 1.35.2", "worker-1: 1.12.0 → 1.13.7"];
    const restored = restoreReleases({ plan, nodes: [] });
    assert.deepEqual(targets(restored.matrix), ["1.35.2", "1.13.7", "1.36.1", "1.14.2"]);
  });

  it("gives the simulator the versions that the nodes keep", () => {
    const nodes = [{ talosVersion: "1.15.1", kubernetesVersion: "1.38.3" }];
    const { talos, kubernetes } = restoreReleases({ plan: ["a: 1.15.1 → 1.15.2"], nodes }).releases;
    assert.deepEqual([talos, kubernetes], [["1.15.2", "1.15.1"], ["1.38.3"]]);
  });
});
