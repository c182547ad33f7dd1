import assert from "node:assert/strict";
import { readAllowEntry } from "../../../../provider/inputs/allow";
import { applyOverrules } from "../../../../provider/plan/overruled";
import { buildRequest } from "../../../support/request-builder";
import { withAllowScope } from "../../../../provider/plan/allow-scope";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { entryInForce } from "../../../../provider/model/allow";
import { renderScreen } from "../../../../provider/errors/screen";
import { commandLines } from "../../../support/paste";

const requested = { talosVersion: "1.13.9", kubernetesVersion: "1.35.4" };

describe("an overrule entry", () => {
  for (const name of [
    "etcd-members",
    "etcd-member-missing",
    "backup-location-needed",
    "volume-with-last-copy",
    "drain-blocked-by-budget",
    "boot-entry-not-default",
    "kubernetes-image-unset",
    "cluster-changed",
    "constructor",
  ])
    it(`cannot name ${name}`, () => {
      assert.equal(typeof readAllowEntry(`overrule:${name}@1.13.9`), "string");
      const given = buildRequest({
        ...requested,
        allow: [entryInForce(`overrule:${name}@1.13.9`)],
      });
      const request = withAllowScope(given, buildSnapshot(requested), undefined);
      const findings = [{ code: name, severity: "blocker", message: "", remedy: "" }] as const;
      assert.deepEqual(applyOverrules(findings, { request, plan: { hops: [] } }), findings);
    });

  it("is never the first command of a finding", () => {
    const request = withAllowScope(buildRequest(requested), buildSnapshot(), undefined);
    const finding = { code: "talosctl-unusable", message: "", remedy: "Install it." } as const;
    const blockers = [{ ...finding, severity: "blocker" }] as const;
    const [refused] = applyOverrules(blockers, { request, plan: { hops: [] } });
    const commands = commandLines(renderScreen(refused?.remedy ?? "", undefined));
    assert.deepEqual(
      commands.map((command) => command.includes("overrule:")),
      [false, true],
    );
  });

  it("needs a full version", () => {
    for (const suffix of ["@", "@1.13", "@*", "@1.13.9@1.14.0"])
      assert.equal(typeof readAllowEntry(`overrule:coredns${suffix}`), "string", suffix);
  });
});
