import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import semver from "semver";
import { parse } from "yaml";
import type { SupportMatrix } from "../../../provider/model/releases";
import { builtInMatrix } from "../../../provider/releases/matrix";
import { projectRoot } from "../../../scripts/project-root";
import { renovatePreset } from "../../../scripts/renovate-preset";

// write-docs.test.ts checks that the file is current, and test/integration/renovate.slow.test.ts runs Renovate.
describe("renovatePreset", () => {
  const { customManagers } = renovatePreset(builtInMatrix);

  const versionsIn = (text: string) =>
    customManagers.flatMap(({ matchStrings: [pattern = ""] }) =>
      [...text.matchAll(new RegExp(pattern, "g"))].map((match) => match.groups?.["currentValue"]),
    );

  it("finds both versions of the example stack", () => {
    const text = readFileSync(join(projectRoot(), "stacks", "Pulumi.example.yaml"), "utf8");
    const { config } = parse(text) as { config: Record<string, unknown> };
    assert.deepEqual(versionsIn(text), [
      config["pulumi-talos-upgrade:talosVersion"],
      config["pulumi-talos-upgrade:kubernetesVersion"],
    ]);
  });

  for (const [lines, versions] of [
    ["  p:talosVersion: 1.13.0\n  p:kubernetesVersion: 'v1.35.1' # note", ["1.13.0", "v1.35.1"]],
    ['    "my.project:talosVersion": "1.15.0-beta.1"\r\n', ["1.15.0-beta.1"]],
    ["  talosVersion: 1.13.0", ["1.13.0"]],
    ["  # p:talosVersion: 1.13.0\n  #p:talosVersion: 1.13.0\n# talosVersion: 1.13.0", []],
    ["  p:nodes: [] # p:talosVersion: 1.13.0", []],
    ["  p:overrides:\n    - nodes: [a]\n      talosVersion: 1.12.0", []],
    ["  p:overrides:\n  - talosVersion: 1.12.0\n  - nodes: [a]\n    talosVersion: 1.12.0", []],
    ["  p:overrides: [{ nodes: [a], talosVersion: 1.12.0 }]", []],
    ["  p:oldtalosVersion: 1.12.0", []],
  ] as const)
    it(`finds ${JSON.stringify(versions)} in ${JSON.stringify(lines)}`, () => {
      assert.deepEqual(versionsIn(`config:\n${lines}`), versions);
    });

  it("reads stack files only", () => {
    const files = ["Pulumi.yaml", "Pulumi.eu.yaml", "infra/Pulumi.a.b.yml", "MyPulumi.eu.yaml"];
    for (const {
      managerFilePatterns: [pattern = ""],
    } of customManagers)
      assert.deepEqual(
        files.filter((file) => new RegExp(pattern.slice(1, -1)).test(file)),
        ["Pulumi.eu.yaml", "infra/Pulumi.a.b.yml"],
      );
  });

  it("allows stable minors without bad releases, and the Kubernetes that the newest supports", () => {
    const bad = { from: "*", cluster: "any", effect: "forbid" };
    const { packageRules } = renovatePreset({
      talos: [
        { minor: "1.13", latest: "1.13.4", kubernetes: { from: 31, to: 36 } },
        { minor: "1.14", latest: "1.14.2", kubernetes: { from: 32, to: 37 } },
        { minor: "1.15", latest: "1.15.0-beta.1", kubernetes: { from: 33, to: 38 } },
      ],
      kubernetes: [{ minor: "1.37" }, { minor: "1.38" }],
      badReleases: [
        { ...bad, to: "1.13.1 || 1.14.3" },
        { ...bad, to: "1.13.2", effect: "avoid" },
        { ...bad, to: "1.13.3", effect: "note" },
        { ...bad, to: ">=1.14.0", from: "<1.13.4" },
      ],
    } as unknown as SupportMatrix);
    const [talos = "", kubernetes] = packageRules.flatMap((rule) => rule.allowedVersions ?? []);
    const offered = [
      "1.13.0",
      "1.13.1",
      "1.13.2",
      "1.13.3",
      "1.14.2",
      "1.14.3",
      "1.14.4",
      "1.15.0",
    ];
    assert.deepEqual(
      offered.filter((version) => semver.satisfies(version, talos)),
      ["1.13.0", "1.13.3", "1.14.2", "1.14.4"],
    );
    assert.equal(kubernetes, "<1.38.0");
  });
});
