import assert from "node:assert/strict";
import fc from "fast-check";
import {
  compareVersions,
  highestVersion,
  isAtLeastMinor,
  isOlder,
  lowestVersion,
  minorDistance,
  minorOf,
  parseBuildVersion,
  parseVersion,
} from "../../../../provider/model/version";

const versions = fc
  .tuple(fc.nat(3), fc.nat(40), fc.nat(40))
  .map(([major, minor, patch]) => `${String(major)}.${String(minor)}.${String(patch)}`);

describe("parseVersion", () => {
  it("accepts a full version with or without v", () => {
    assert.equal(parseVersion("1.13.0"), "1.13.0");
    assert.equal(parseVersion("v1.13.0"), "1.13.0");
    assert.equal(parseVersion(" v1.14.0-rc.1 "), "1.14.0-rc.1");
  });

  it("rejects anything else", () => {
    for (const text of [
      "",
      "latest",
      "1.13",
      "v1",
      "1.13.0.1",
      "vv1.13.0",
      "1.13.0+build",
      "01.2.3",
    ])
      assert.equal(parseVersion(text), undefined, text);
  });

  it("never throws and is idempotent", () => {
    fc.assert(
      fc.property(fc.oneof(fc.string(), versions), (text) => {
        const version = parseVersion(text);
        if (version !== undefined) assert.equal(parseVersion(version), version);
      }),
    );
  });
});

describe("parseBuildVersion", () => {
  for (const release of ["1.13.0", "1.14.0-rc.1"]) {
    it(`splits every form of suffix from ${release}`, () => {
      for (const suffix of [
        "",
        "-dirty",
        "-3-gabc",
        "-1-g0123abc-dirty",
        "+build.5",
        "-rpi5",
        "-k7.1.13",
        "-01",
        "_arm64",
      ])
        assert.deepEqual(parseBuildVersion(`v${release}${suffix}`), { release, suffix });
    });
  }

  it("rejects text that does not start with a full version", () => {
    for (const text of ["", "latest", "v1.13-rpi5", "1.13.0.1", "01.2.3-dirty"])
      assert.equal(parseBuildVersion(text), undefined, text);
  });
});

describe("comparing versions", () => {
  it("compares numerically, with a pre-release below its release", () => {
    assert.ok(isOlder("1.9.6", "1.10.0"));
    assert.ok(isOlder("1.14.0-rc.1", "1.14.0"));
    assert.ok(!isOlder("1.13.0", "1.13.0"));
  });

  it("finds the lowest and the highest", () => {
    fc.assert(
      fc.property(fc.array(versions, { minLength: 1 }), (list) => {
        const lowest = lowestVersion(list);
        const highest = highestVersion(list);
        assert.ok(lowest !== undefined && highest !== undefined);
        for (const version of list) {
          assert.ok(compareVersions(lowest, version) <= 0);
          assert.ok(compareVersions(highest, version) >= 0);
        }
      }),
    );
  });

  it("returns undefined for an empty list", () => {
    assert.equal(lowestVersion([]), undefined);
    assert.equal(highestVersion([]), undefined);
  });

  it("does not modify the list", () => {
    const list = ["1.2.0", "1.1.0"];
    lowestVersion(list);
    highestVersion(list);
    assert.deepEqual(list, ["1.2.0", "1.1.0"]);
  });
});

describe("minors", () => {
  it("are counted up and down", () => {
    assert.equal(minorOf("1.13.4"), "1.13");
    assert.equal(minorDistance("1.12.9", "1.13.0"), 1);
    assert.equal(minorDistance("1.13.0", "1.11.6"), -2);
  });

  it("include their pre-releases", () => {
    assert.ok(isAtLeastMinor("1.14.0-rc.1", 14));
    assert.ok(!isAtLeastMinor("1.13.9", 14));
    assert.ok(isAtLeastMinor("2.0.0", 14));
  });
});
