import assert from "node:assert/strict";
import { configurationReader } from "../../../../provider/observe/configuration-reader";
import {
  defaultEtcd,
  etcdMinorWith,
  etcdVersionIn,
  isEtcdReversible,
} from "../../../../provider/releases/etcd-versions";
import { builtInMatrix } from "../../../../provider/releases/matrix";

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
