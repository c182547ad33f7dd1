import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import {
  validateVersion,
  isNeeded,
  oldestTargets,
  versionErrors,
} from "../../../../provider/inputs/requested-versions";
import { builtInMatrix } from "../../../../provider/releases/matrix";
import { assertLike } from "../../../support/assert-like";
import { bundledPatch, newestPair } from "../../../support/releases";

describe("validateVersion", () => {
  const cases: readonly [unknown, string][] = [
    ["1.3.1", `"1.3.1" … older … Talos 1.9.0 … "${newestPair.talos}"`],
    ["latest", `"latest" changes … "${newestPair.talos}"`],
    ["1.13", `"1.13" … minor … "${bundledPatch("talos", "1.13")}"`],
    ["v1.12", `"v1.12" … minor … "${bundledPatch("talos", "1.12")}"`],
    ["1.99", `"1.99" … minor … "${newestPair.talos}"`],
    [1.13, `… quotes … "${bundledPatch("talos", "1.13")}"`],
    [1.1, `… quotes … "${bundledPatch("talos", "1.10")}"`],
    [true, `… quotes … "${newestPair.talos}"`],
    ["", `is not a version … "${newestPair.talos}"`],
    ["one", `is not a version … "${newestPair.talos}"`],
    ["2.0.0", `"2.0.0" … known … "${newestPair.talos}"`],
    ["1.13.0+abc", '"1.13.0+abc" … suffix … "1.13.0"'],
    ["1.14.0-rc.1", `"1.14.0-rc.1" … pre-release … "${bundledPatch("talos", "1.14")}"`],
  ];
  for (const [value, reason] of cases) {
    it(`rejects ${JSON.stringify(value)} for talosVersion`, () => {
      const invalid = validateVersion("talosVersion", value);
      assertLike(invalid, { property: "talosVersion", reason });
    });
  }

  it("accepts a full version with or without v", () => {
    for (const value of ["1.13.0", "v1.13.0", "1.14.2", oldestTargets.talosVersion])
      assert.equal(validateVersion("talosVersion", value), undefined);
  });

  it("names Kubernetes in errors about kubernetesVersion", () => {
    const invalid = validateVersion("kubernetesVersion", "1.3.1");
    assert.match(render(invalid?.reason ?? ""), /older than Kubernetes 1\.27\.0/);
  });
});

describe("required versions", () => {
  it("depend on the upgrade type", () => {
    assert.deepEqual(
      (["k8s", "os", "both"] as const).map((type) => [
        isNeeded("talosVersion", type),
        isNeeded("kubernetesVersion", type),
      ]),
      [
        [false, true],
        [true, false],
        [true, true],
      ],
    );
  });

  it("are reported with both possible fixes when missing", () => {
    const reasonsFor = (upgradeType: string) =>
      versionErrors({ upgradeType }, () => false, undefined).map(({ reason }) => render(reason));
    assert.match(
      render(reasonsFor("both")[0] ?? ""),
      /write talosVersion: "1\.\d+\.\d+" .*config set talosVersion.* set upgradeType: "k8s"/,
    );
    assert.match(render(reasonsFor("k8s")[0] ?? ""), /set upgradeType: "os"/);
  });
});

describe("the oldest targets", () => {
  it("are those of Talos 1.9 in the support matrix", () => {
    const entry = builtInMatrix.talos.find(({ minor }) =>
      oldestTargets.talosVersion.startsWith(`${minor}.`),
    );
    assert.equal(oldestTargets.kubernetesVersion, `1.${String(entry?.kubernetes.from)}.0`);
  });
});
