import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { Request } from "../../../../provider/model/request";
import { withAllowScope } from "../../../../provider/plan/allow-scope";
import { makePlan } from "../../../../provider/plan/make-plan";
import { allowFindings } from "../../../../provider/plan/unused-allow";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

const versions = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
const snapshot = buildSnapshot(versions);

describe("allowFindings", () => {
  // `left` is the value of `allow` after the remedy, if there is a warning.
  // prettier-ignore
  const rows: readonly (readonly [Partial<Request>, left?: string[], storedUid?: string])[] = [
    [{ allow: allowing("downgrade", "force-drain", "retry-fallback:w") }, ["retry-fallback:w"]],
    [{ allow: allowing("downgrade@1.13.0"), talosVersion: "1.13.9" }, []],
    [{ allow: allowing("downgrade@1.13.0"), talosVersion: "1.13.0" }],
    [{ allow: allowing("downgrade@1.13.0"), talosVersion: "1.99.0" }],
    [{ allow: allowing("downgrade-from:1.13.4", "downgrade-from:1.13.9"), talosVersion: "1.13.0" }, ["downgrade-from:1.13.4"]],
    [{ allow: allowing("cluster-changed@1.13.4") }, []],
    [{ allow: allowing("lose-data:apps/db") }],
    [{ allow: allowing("lose-workload:apps/db"), talosVersion: "1.13.9" }, ["lose-workload:apps/db@1.13.9"]],
    [{ allow: allowing("lose-workload:apps/db@1.13.4") }, []],
    [{ allow: allowing("lose-workload:apps/db@1.13.4"), talosVersion: "1.13.9" }, []],
    [{ allow: allowing("lose-workload:apps/db@1.13.9"), talosVersion: "1.13.9" }],
    [{ allow: allowing("cluster-changed@1.13.4") }, undefined, "another"],
    [{ allow: allowing("control-plane-downtime") }],
  ];
  for (const [settings, left, storedUid = snapshot.clusterUid] of rows)
    it(`${left ? "warns of" : "accepts"} ${JSON.stringify({ ...settings, allow: settings.allow?.map(({ text }) => text) })}`, () => {
      const given = buildRequest({ ...versions, ...settings });
      const request = withAllowScope(given, snapshot, undefined);
      const planned = makePlan(snapshot, request);
      const found = allowFindings({ request, snapshot, planned, storedUid, findings: [] });
      const warnings = found.filter(({ severity }) => severity === "warning");
      const values = warnings.map(({ remedy }) => /set allow '(.*)'/.exec(render(remedy))?.[1]);
      assert.deepEqual(values, left ? [JSON.stringify(left)] : []);
    });
});
