import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import {
  bootPartitionBytesOf,
  clockSkewOf,
  deprecatedApisOf,
  isExtensionMissing,
  membersSeenFrom,
  removedResourcesOf,
} from "../../../../../simulator/cluster/defects/seen-defects";
import { smallSimulated } from "../fixtures/small-world";

const api = { apiVersion: "a/v1", resource: "as", removedIn: "1.40" };

describe("seen defects", () => {
  it("are not there in a healthy world", () => {
    const { sim, controlPlane } = smallSimulated();
    const { name } = controlPlane(1);
    assert.equal(clockSkewOf(sim, name), 0);
    assert.equal(bootPartitionBytesOf(sim, name), undefined);
    assert.deepEqual(deprecatedApisOf(sim), []);
    assert.deepEqual(removedResourcesOf(sim), []);
    assert.equal(membersSeenFrom(sim, controlPlane(1)), sim.etcd.members);
    const asked = { extension: "siderolabs/iscsi-tools", talosVersion: "1.13.0" };
    assert.equal(isExtensionMissing(sim, asked), false);
  });

  it("are seen on their node only", () => {
    const { sim, controlPlane } = smallSimulated();
    const [first, second] = [controlPlane(1), controlPlane(2)];
    plantDefect(sim, { kind: "clock-skew", node: first.name, skewMs: 5 });
    plantDefect(sim, { kind: "small-boot-partition", node: second.name, sizeBytes: 6 });
    plantDefect(sim, { kind: "differing-member-list", node: second.name });
    assert.deepEqual([clockSkewOf(sim, first.name), clockSkewOf(sim, second.name)], [5, 0]);
    assert.equal(bootPartitionBytesOf(sim, first.name), undefined);
    assert.equal(membersSeenFrom(sim, first).length, 3);
    const seen = membersSeenFrom(sim, second);
    assert.equal(seen.length, 2);
    assert.ok(seen.some(({ node }) => node === second.name));
  });

  it("count removed resources among the deprecated", () => {
    const { sim } = smallSimulated();
    plantDefect(sim, { kind: "deprecated-api-in-use", ...api });
    const removed = { ...api, apiVersion: "b/v1", objectKind: "B", name: "b" };
    plantDefect(sim, { kind: "removed-resource-in-use", ...removed });
    assert.deepEqual(deprecatedApisOf(sim), [api, { ...api, apiVersion: "b/v1" }]);
    assert.equal(removedResourcesOf(sim).length, 1);
  });

  it("tell an extension that one version lacks", () => {
    const { sim } = smallSimulated();
    const asked = { extension: "siderolabs/iscsi-tools", talosVersion: "1.13.0" };
    plantDefect(sim, { kind: "missing-extension", ...asked });
    assert.equal(isExtensionMissing(sim, asked), true);
    assert.equal(isExtensionMissing(sim, { ...asked, talosVersion: "1.13.1" }), false);
    assert.equal(isExtensionMissing(sim, { ...asked, extension: "siderolabs/nfs" }), false);
  });
});
