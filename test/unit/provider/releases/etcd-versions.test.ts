import assert from "node:assert/strict";
import { configurationReader } from "../../../../provider/observe/configuration-reader";
import {
  defaultEtcd,
  etcdImageOf,
  etcdMinorWith,
  etcdVersionIn,
  isEtcdReversible,
} from "../../../../provider/releases/etcd-versions";
import { builtInMatrix, talosMinorOf } from "../../../../provider/releases/matrix";
import { etcdImage } from "../../../../simulator/cluster/compatibility";

describe("defaultEtcd", () => {
  const etcdVersions = { "1.13.1 - 1.13.3": "3.6.11", "1.13.6": "3.6.13" };
  for (const [version, etcd, expected, isExact] of [
    ["1.13.2", "3.6", "3.6.11", true],
    ["1.13.5", "3.6", "3.6.11", false],
    ["1.13.7", "3.6", "3.6.13", false],
    ["1.13.0", "3.6", "3.6.0", false],
    // A user's file has replaced the minor, and inherited the patches.
    ["1.13.2", "3.7", "3.7.0", false],
  ] as const)
    it(`is ${isExact ? "" : "at least "}${expected} for Talos ${version} with etcd ${etcd}`, () => {
      const member = defaultEtcd({ version, entry: { etcd, etcdVersions } });
      assert.deepEqual(member, { version: expected, isExact });
    });
});

describe("etcdImageOf", () => {
  it("is the image that the simulator starts, for every release", () => {
    for (const entry of builtInMatrix.talos)
      for (let patch = 0; patch <= Number(entry.latest.split(".")[2]); patch += 1) {
        const version = `${entry.minor}.${String(patch)}`;
        const started = etcdImage(version, { etcdImage: undefined, releases: {} });
        assert.equal(etcdImageOf({}, { version, entry }), started, version);
      }
  });

  const rows: readonly (readonly [string, string, Record<string, string>?, string?])[] = [
    ["a patch that is not listed", "1.14.99"],
    ["a tag in a user's file", "1.14.99", { "1.14.99": "v3.7.9" }, "v3.7.9"],
    ["a version in a user's file", "1.14.99", { "1.14.99": "3.7.9" }],
    ["a version that the bundled data has too", "1.14.9", { "1.14.9": "3.7.5" }, "v3.7.5"],
    ["the tag without v", "1.14.1", { "1.14.1": "3.7.1" }, "3.7.1"],
    ["a tag that corrects the bundled one", "1.14.9", { "1.14.9": "v3.7.6" }, "v3.7.6"],
  ];
  for (const [title, version, etcdVersions, tag] of rows)
    it(`has ${tag ?? "no tag"} for ${title}`, () => {
      const bundled = talosMinorOf(builtInMatrix, version) ?? assert.fail();
      const entry = { ...bundled, ...(etcdVersions && { etcdVersions }) };
      assert.equal(etcdImageOf({}, { version, entry }), tag && `registry.k8s.io/etcd:${tag}`);
    });
});

describe("etcdVersionIn", () => {
  for (const [image, expected] of [
    ["registry.k8s.io/etcd:v3.6.11", "3.6.11"],
    ["registry.k8s.io/etcd:3.6.11-0", "3.6.11"],
    [`registry.local:5000/etcd:v3.5.9@sha256:${"ab".repeat(32)}`, "3.5.9"],
    ["registry.local:5000/etcd", undefined],
    ["registry.k8s.io/etcd:stable", undefined],
    ["registry.k8s.io/etcd:v3.06.1", undefined],
  ] as const)
    it(`is ${expected ?? "unknown"} for ${image}`, () => {
      assert.equal(etcdVersionIn(image), expected);
    });
});

describe("etcdMinorWith", () => {
  const read = configurationReader({ machineConfiguration: () => Promise.resolve("") });
  const pin = "cluster: { etcd: { image: etcd:v3.6.12 } }";
  for (const [yaml, stagedEtcd, expected] of [
    ["cluster: {}", undefined, "3.7"],
    [pin, undefined, "3.6"],
    ["{ kind: EtcdMemberConfig, image: etcd:v3.6.12 }", undefined, "3.6"],
    ["cluster: { etcd: { image: etcd:stable } }", undefined, "pinned"],
    [pin, { image: undefined }, "3.7"],
  ] as const)
    it(`is ${expected} on Talos 1.14 for ${yaml}${stagedEtcd ? ", whose removal is staged" : ""}`, () => {
      const node = { configuration: read(yaml).configuration, ...(stagedEtcd && { stagedEtcd }) };
      assert.equal(etcdMinorWith(node, "1.14.1", builtInMatrix), expected);
    });
});

describe("isEtcdReversible", () => {
  for (const [from, to, members, expected] of [
    ["3.5.26", "3.6.4", ["3.6.4", "3.5.21"], true],
    ["3.6.11", "3.7.1", ["3.6.11"], true],
    ["3.6.11", "3.7.1", ["3.7.1", "3.7.1"], false],
    ["3.6.11", "3.7.1", [], false],
    ["3.5.26", "3.7.1", ["3.5.26"], false],
    ["3.7.1", "3.8.0", ["3.7.1"], false],
  ] as const)
    it(`is ${expected} from ${from} to ${to}, next to [${members.join()}]`, () => {
      assert.equal(isEtcdReversible({ from, to }, members), expected);
    });
});
