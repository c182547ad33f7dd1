import assert from "node:assert/strict";
import {
  acceptsKubernetes,
  builtInMatrix,
  extendMatrix,
  installsOver,
  isPreRelease,
  kubernetesMinorOf,
  intermediateVersion,
  talosMinorOf,
} from "../../../../provider/releases/matrix";

describe("support matrix lookups", () => {
  it("finds the minor of any patch or pre-release, and nothing for unknown minors", () => {
    assert.equal(talosMinorOf(builtInMatrix, "1.13.99")?.minor, "1.13");
    assert.equal(talosMinorOf(builtInMatrix, "1.14.0-rc.1")?.minor, "1.14");
    assert.equal(talosMinorOf(builtInMatrix, "1.7.0"), undefined);
    assert.equal(kubernetesMinorOf(builtInMatrix, "1.37.0-rc.0")?.minor, "1.37");
    assert.equal(kubernetesMinorOf(builtInMatrix, "2.30.0"), undefined);
  });

  it("checks supported Kubernetes and host versions", () => {
    const talos = talosMinorOf(builtInMatrix, "1.13.0");
    assert.ok(talos);
    const accepted = ["1.30.9", "1.31.0-rc.0", "1.36.9", "1.37.0-alpha.0", "2.31.0"].map(
      (version) => acceptsKubernetes(talos, version),
    );
    assert.deepEqual(accepted, [false, true, true, false, false]);
    const hosts = ["1.10.9", "1.11.0", "1.14.4", "1.15.0"].map((version) =>
      installsOver(talos, version),
    );
    assert.deepEqual(hosts, [false, true, true, false]);
  });

  it("never uses a pre-release as an intermediate version", () => {
    assert.equal(intermediateVersion({ latest: "1.13.9" }), "1.13.9");
    assert.equal(intermediateVersion({ latest: "1.15.0-alpha.0" }), undefined);
    assert.deepEqual([isPreRelease("1.14.0-rc.1"), isPreRelease("1.14.0")], [true, false]);
  });
});

describe("extendMatrix", () => {
  it("is the built-in matrix without additions", () => {
    assert.deepEqual(extendMatrix(builtInMatrix, { talos: [], kubernetes: [] }), builtInMatrix);
  });

  it("replaces an entry of the same minor and sorts new ones in", () => {
    const [first] = builtInMatrix.talos;
    assert.ok(first);
    const talos = ["1.9.7", "1.99.0", "1.7.7"].map((latest) => ({
      ...first,
      minor: latest.slice(0, -2),
      latest,
    }));
    assert.deepEqual(
      extendMatrix(builtInMatrix, { talos }).talos.map(({ latest }) => latest),
      [
        "1.7.7",
        ...builtInMatrix.talos.map(({ minor, latest }) => (minor === "1.9" ? "1.9.7" : latest)),
        "1.99.0",
      ],
    );
  });

  it("keeps the removed settings of a minor that an older file redefines", () => {
    const entry = { minor: "1.38", latest: "1.38.2", kubeletSkew: 3, source: "matrix.yaml" };
    const merged = kubernetesMinorOf(
      extendMatrix(builtInMatrix, { kubernetes: [entry] }),
      "1.38.0",
    );
    assert.equal(merged?.latest, "1.38.2");
    assert.ok(merged.removedFeatureGates?.includes("NodeSwap"));
  });

  it("replaces a bad release of the same code", () => {
    const [first, ...others] = builtInMatrix.badReleases;
    assert.ok(first);
    const lowered = { ...first, effect: "note" } as const;
    const { badReleases } = extendMatrix(builtInMatrix, { badReleases: [lowered] });
    assert.deepEqual(badReleases, [lowered, ...others]);
  });

  it("takes the later date", () => {
    const dates = ["2020-01-01", "2999-01-01"].map(
      (updated) => extendMatrix(builtInMatrix, { updated }).updated,
    );
    assert.deepEqual(dates, [builtInMatrix.updated, "2999-01-01"]);
  });
});
