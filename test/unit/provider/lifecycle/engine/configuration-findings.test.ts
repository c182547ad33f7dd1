import assert from "node:assert/strict";
import {
  configurationFindings,
  readClusterStack,
} from "../../../../../provider/lifecycle/engine/configuration-findings";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { buildRequest } from "../../../../support/request-builder";
import { rowsOf } from "../../../../support/rows-of";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { render } from "../../../../../provider/errors/render";

const snapshot = buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });

describe("configurationFindings", () => {
  // The requested versions, the owner or what clusterStack declares, and the severity.
  const rows = rowsOf(`
    1.13.0 1.35.2 | unknown               | note
    1.13.0 1.35.2 | same-program          | warning
    1.13.0 1.35.2 | follows               |
    1.13.4 1.35.1 | unknown               |
    1.13.0 1.35.2 | stack v1.13.0 v1.35.1 | warning
    1.13.4 1.35.1 | stack 1.13.0 1.35.1   | warning
    1.13.4 1.35.2 | stack 1.13.4 1.35.2   |
    1.13.0 1.35.1 | stack 1.12.0 1.34.1   |
    1.13.0 1.35.2 | stack                 | note
    1.13.4 1.35.1 | stack latest          |
  `);
  for (const [requested = "", program = "", severity = ""] of rows)
    it(`finds ${severity || "nothing"} for ${requested} and ${program}`, () => {
      const [talos = "", kubernetes = ""] = requested.split(" ");
      const [owner, talosVersion, kubernetesVersion] = program.split(" ");
      const stack = owner === "stack" ? "acme/machines/prod" : undefined;
      const findings = configurationFindings(
        makePlan(snapshot, buildRequest({ talosVersion: talos, kubernetesVersion: kubernetes })),
        { owner, clusterStack: readClusterStack({ stack, talosVersion, kubernetesVersion }) },
      );
      assert.equal(findings.map((each) => each.severity).join(), severity);
      if (stack !== undefined)
        for (const { remedy } of findings) assert.match(render(remedy), /runningVersions/);
    });
});
