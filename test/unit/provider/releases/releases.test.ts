import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { compareVersions, isInRange, minorOf } from "../../../../provider/model/version";
import {
  builtInMatrix,
  affectsKubernetes,
  isBetween,
  minorNumber,
} from "../../../../provider/releases/matrix";
import { projectRoot } from "../../../../scripts/project-root";
import { talosMinors } from "../../../../simulator/cluster/talos-minors";

const { talos, kubernetes, badReleases, advisories } = builtInMatrix;

function list({ from, to }: { readonly from: number; readonly to: number }): number[] {
  return Array.from({ length: to - from + 1 }, (_, index) => from + index);
}

const startOf = (range: string): string => range.split(" ")[0] ?? "";

// These tests must hold for every refresh of the file: they name no newest patch and no last minor.
describe("the bundled release data", () => {
  it("has no gap between minors, and every Kubernetes minor that a Talos minor accepts", () => {
    const known = kubernetes.map(minorNumber);
    assert.deepEqual(talos.map(minorNumber), list({ from: 8, to: talos.length + 7 }));
    assert.deepEqual(known, list({ from: 25, to: kubernetes.length + 24 }));
    for (const entry of talos) assert.ok(known.includes(entry.kubernetes.to), entry.minor);
  });

  it("cites a URL for every minor", () => {
    for (const { source } of [...talos, ...kubernetes]) assert.match(source, /^https:\/\//);
  });

  it("agrees with Talos' own compatibility tables", () => {
    // Printed by scripts/tools/compatibility-oracle from the Go module pkg/machinery.
    const path = join(projectRoot(process.cwd()), "scripts/tools/compatibility-oracle/tables.json");
    const tables = JSON.parse(readFileSync(path, "utf8")) as readonly { talos: string }[];
    const expected = tables.filter((row) => row.talos !== "1.7");
    const ours = talos.slice(0, expected.length).map((entry) => ({
      talos: entry.minor,
      hosts: list(entry.hosts),
      kubernetes: list(entry.kubernetes),
    }));
    assert.deepEqual(ours, expected);
  });

  // Talos' tables end at the release in the oracle's go.mod, which the newest minors may be ahead of.
  for (const { minor, hosts, kubernetes: accepted } of talos)
    it(`agrees with the simulator on Talos ${minor}`, () => {
      const file = "simulator/cluster/talos-minors.ts";
      const simulated = talosMinors[minor];
      assert.ok(simulated, `Add Talos ${minor} to ${file}. See contributing/release-data.md.`);
      assert.deepEqual(
        { host: [hosts.from, hosts.to + 1], kubernetes: [accepted.from, accepted.to + 1] },
        { host: simulated.host, kubernetes: simulated.kubernetes },
        `provider/releases/releases.json and ${file} disagree on Talos ${minor}. Check both against Talos' pkg/machinery/compatibility.`,
      );
    });

  it("changes the etcd minor with Talos 1.11 and 1.14", () => {
    const etcd = talos.slice(0, 7).map((entry) => entry.etcd);
    assert.deepEqual(etcd, ["3.5", "3.5", "3.5", "3.6", "3.6", "3.6", "3.7"]);
  });

  it("lists etcd versions of the minor's own etcd, which no later patch lowers", () => {
    for (const { minor, etcd, etcdVersions = {} } of talos) {
      const versions = Object.entries(etcdVersions)
        .toSorted(([left], [right]) => compareVersions(startOf(left), startOf(right)))
        .map(([, tag]) => tag.replace(/^v/, ""));
      assert.deepEqual(versions, versions.toSorted(compareVersions), minor);
      for (const version of versions) assert.equal(minorOf(version), etcd, minor);
    }
  });

  it("names no newest patch that it forbids or blocks for every cluster", () => {
    const refused = [
      ...badReleases.filter(({ effect }) => effect === "forbid"),
      ...advisories.filter(
        ({ component, severity, when }) => component === "talos" && severity === "blocker" && !when,
      ),
    ];
    for (const { latest } of talos)
      for (const { code, to } of refused) assert.ok(!isInRange(latest, to), `${code} ${latest}`);
  });

  it("removes each feature gate and flag once", () => {
    // talosctl refuses this one in 1.32 already.
    const early = "AllowServiceLBStatusOnNonLB";
    const gates = kubernetes.flatMap(({ removedFeatureGates = [], minor }) =>
      removedFeatureGates.filter((gate) => gate !== early || minor === "1.32"),
    );
    const flags = kubernetes.flatMap(({ removedFlags = {} }) =>
      Object.entries(removedFlags).flatMap(([component, names]) =>
        names.map((name) => `${component} ${name}`),
      ),
    );
    for (const names of [gates, flags]) assert.deepEqual(names, [...new Set(names)]);
    for (const gate of gates) assert.match(gate, /^[A-Z][A-Za-z0-9]+$/);
    for (const flag of flags) assert.match(flag, /^kube[a-z-]+ [a-z][a-z0-9-]+$/);
  });

  for (const [code, from, to, applies] of [
    ["drain-without-node-status", "1.9.2", "1.9.3", true],
    ["drain-without-node-status", "1.9.3", "1.9.4", false],
    ["install-extensions-ignored", "1.9.6", "1.10.0", true],
    ["release-withdrawn", "1.12.0", "1.13.1", true],
    ["release-withdrawn", "1.13.1", "1.13.4", false],
    ["kernel-arguments-lost", "1.13.9", "1.14.0-rc.1", true],
    ["ghcr-installer-gone", "1.13.9", "1.14.0-rc.1", true],
    ["meta-keys-refused", "1.13.9", "1.14.0-rc.1", true],
  ] as const) {
    it(`${applies ? "applies" : "does not apply"} ${code} from ${from} to ${to}`, () => {
      const release = badReleases.find((each) => each.code === code);
      assert.equal(release && isBetween(release, from, to), applies);
    });
  }

  it("forbids Talos 1.13.2 only with Kubernetes before 1.36", () => {
    const release = badReleases.find(({ code }) => code === "scheduler-configuration-refused");
    assert.ok(release && isBetween(release, "1.12.0", "1.13.2"));
    assert.ok(affectsKubernetes(release, ["1.36.0", "1.35.9"]));
    assert.ok(!affectsKubernetes(release, ["1.36.0"]));
  });
});
