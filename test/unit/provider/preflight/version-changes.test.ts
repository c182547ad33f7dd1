import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import { versionChanges } from "../../../../provider/preflight/version-changes";

function changes(live: Fields, manifest: Fields): readonly string[] {
  const objectWith = (spec: Fields): Fields => ({ metadata: { name: "release" }, spec });
  return versionChanges(objectWith(manifest), objectWith(live)).map(
    ({ order, text }) => `${order}: ${text}`,
  );
}

function pods(images: Readonly<Record<string, string>>, list = "containers"): Fields {
  const containers = Object.entries(images).map(([name, image]) => ({ name, image }));
  return { template: { spec: { [list]: containers } } };
}

describe("versionChanges", () => {
  const [a, b] = [`sha256:${"a".repeat(64)}`, `sha256:${"b".repeat(64)}`];
  const images: readonly (readonly [string, string, string?])[] = [
    ["quay.io/x/app:v2.0", "quay.io/x/app:v1.0", "older: app 2.0 → 1.0"],
    ["app:1.0", "app:2.0", "newer: app 1.0 → 2.0"],
    [`app:v2.0@${a}`, `app:1.0@${b}`, "older: app 2.0 → 1.0"],
    ["mirror:5000/quay/x/app:2.0", "quay.io/x/app:1.0", "older: app 2.0 → 1.0"],
    ["rancher/mirrored-x-app:2.0", "quay.io/x/app:1.0", "older: app 2.0 → 1.0"],
    ["app:2.0", "app", "unknown: app 2.0 → latest"],
    ["app:2.0", "other:1.0", "unknown: app 2.0 → other 1.0"],
    [`app:1@${a}`, `app:1@${b}`, "unknown: app 1, sha256:aaaaaaaaaaaa → sha256:bbbbbbbbbbbb"],
    [`app:2.0@${a}`, `app@${a}`],
    [`mirror.example/app:v2.0@${a}`, "app:2.0"],
  ];
  for (const [live, wanted, expected] of images) {
    it(`compares ${live.slice(0, 30)} with ${wanted.slice(0, 30)}`, () => {
      assert.deepEqual(changes(pods({ c: live }), pods({ c: wanted })), expected ? [expected] : []);
    });
  }

  const locations: Readonly<Record<string, (version: string) => Fields>> = {
    "an init container": (version) => pods({ c: `release:${version}` }, "initContainers"),
    "a CronJob": (version) => ({ jobTemplate: { spec: pods({ c: `release:${version}` }) } }),
    "a renamed container": (version) => pods({ [`c${version}`]: `release:${version}` }),
    "a HelmRelease": (version) => ({ chart: { spec: { version } } }),
    "Helm values": (tag) => ({ values: { operator: { image: { tag } } } }),
    "an OCIRepository": (tag) => ({ ref: { tag } }),
    "an Application": (targetRevision) => ({ sources: [{ targetRevision }] }),
    "an operator's object": (version) => ({ version }),
  };
  for (const [title, specWith] of Object.entries(locations)) {
    it(`finds the version in ${title}`, () => {
      assert.deepEqual(changes(specWith("2.0"), specWith("1.0")), ["older: release 2.0 → 1.0"]);
    });
  }

  it("pairs containers by name when one image runs in two versions", () => {
    const both = pods({ old: "app:1.0", new: "app:2.0" });
    assert.deepEqual(changes(both, both), []);
    assert.deepEqual(changes(both, pods({ renamed: "app:1.0" })), []);
    assert.deepEqual(changes(both, pods({ new: "app:1.0" })), ["older: app 2.0 → 1.0"]);
  });
});
