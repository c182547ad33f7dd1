import assert from "node:assert/strict";
import { readAllowance } from "../../../../provider/inputs/run-arguments";
import type { Hop } from "../../../../provider/model/plan";
import { applyOverrules, overruledNames } from "../../../../provider/plan/overruled";
import { buildRequest } from "../../../support/request-builder";

const requested = { talosVersion: "1.13.9", kubernetesVersion: "1.35.4" };

function hopTo(kind: Hop["kind"], to: string): Hop {
  return { kind, from: to, to, reason: "", hazards: [], changes: [] };
}

const talos = hopTo("talos", "1.13.9");
const kubernetes = hopTo("kubernetes", "1.35.4");
const reboot = hopTo("reboot", "1.13.9");

describe("an overrule entry", () => {
  const rows: readonly [string, string, readonly Hop[], boolean][] = [
    ["the upgrade to its version", "1.13.9", [talos], true],
    ["all hops of that upgrade", "1.13.9", [kubernetes, talos], true],
    ["a reboot on its version", "1.13.9", [reboot], true],
    ["a later upgrade of the other component", "1.13.9", [kubernetes], false],
    ["such an upgrade with a reboot", "1.13.9", [reboot, kubernetes], false],
    ["an upgrade that only passes its version", "1.12.6", [hopTo("talos", "1.12.6"), talos], false],
  ];
  for (const [title, version, hops, applies] of rows)
    it(`${applies ? "applies" : "does not apply"} to ${title}`, () => {
      const request = buildRequest({ ...requested, overrules: [{ name: "coredns", version }] });
      assert.deepEqual(overruledNames({ request, plan: { hops } }), applies ? ["coredns"] : []);
    });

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
      assert.equal(typeof readAllowance(`overrule:${name}@1.13.9`), "string");
      const request = buildRequest({ ...requested, overrules: [{ name, version: "1.13.9" }] });
      const findings = [{ code: name, severity: "blocker", message: "", remedy: "" }] as const;
      assert.deepEqual(applyOverrules(findings, { request, plan: { hops: [talos] } }), findings);
    });

  it("needs a full version", () => {
    for (const suffix of ["", "@", "@1.13", "@*", "@1.13.9@1.14.0"])
      assert.equal(typeof readAllowance(`overrule:coredns${suffix}`), "string", suffix);
  });
});
