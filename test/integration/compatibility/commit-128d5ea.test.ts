import assert from "node:assert/strict";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { hazards, type Request } from "../../../provider/model/request";
import { withAllowScope } from "../../../provider/plan/allow-scope";
import { buildSnapshot } from "../../support/snapshot-builder";
import { versions, worker } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("a hold that was stored by the package of commit 128d5ea", () => {
  const request = {
    talosVersion: "1.13.4",
    nodes: [worker, "demo-worker-2"],
    rollbackOnFailure: true,
  };
  for (const [scenario, releasing, other] of [
    ["held-for-workload", "lose-workload:default/shop", "lose-workload:default/cart"],
    ["held-for-workload", "lose-workload:default/shop@1.13.4", "lose-workload:default/shop@1.13.0"],
    ["held-for-route", "overrule:default-route@1.13.4", "overrule:link@1.13.4"],
    ["held-for-route", "accept-loss:default-route@1.13.4", "accept-loss:default-route@1.13.0"],
  ] as const)
    it(`is released by ${releasing}, and not by ${other}`, async () => {
      const { nextJob } = await restoreRun("128d5ea", scenario);
      assert.equal(await nextJob({ ...request, allow: [other] }), "NODE_FELL_BACK_BEFORE");
      assert.equal(await nextJob({ ...request, allow: [releasing] }), "done");
    });
});

describe("an entry of allow that the package of commit 128d5ea accepted", () => {
  // What that package parsed each form into.
  // prettier-ignore
  const forms: readonly (readonly [string, Partial<Request>])[] = [
    ...hazards.map((hazard) => [hazard, { allow: [hazard] }] as const),
    ["downgrade-from:v1.13.9", { downgradeFrom: ["1.13.9"] }],
    ["repair-from:1.13.0", { repairFrom: ["1.13.0"] }],
    ["retry-fallback: w-1", { retryFallback: ["w-1"] }],
    ["retry-fallback:1.13.4", { retryFallback: ["1.13.4"] }],
    ["retry-configuration:0123abcd", { retryConfiguration: ["0123abcd"] }],
    ["lose-workload:apps/db.v1", { loseWorkloads: ["apps/db.v1"] }],
    ["accept-loss:link@v1.13.4", { acceptedLosses: ["accept-loss:link@1.13.4"] }],
    ["overrule:coredns@1.13.4", { overrules: [{ name: "coredns", version: "1.13.4" }] }],
    ["reset-manifest:ConfigMap/kube-system/coredns", { resetManifests: ["reset-manifest:ConfigMap/kube-system/coredns"] }],
    ["reset-manifest:ClusterRoleBinding/system:ops@example.org", { resetManifests: ["reset-manifest:ClusterRoleBinding/system:ops@example.org"] }],
  ];
  for (const [entry, fields] of forms)
    it(`${entry} keeps its meaning`, () => {
      const parsed = parseRequest(
        { ...versions, talosVersion: "1.13.4", talosconfig: "none", allow: [entry] },
        { environment: {}, programDirectory: "/program", temporaryDirectories: [] },
      );
      assert.ok(parsed.kind === "request");
      const request = withAllowScope(parsed.request, buildSnapshot(versions));
      assert.deepEqual(request, { ...request, ...fields });
      assert.deepEqual(request.allowScope?.expired, []);
    });
});
