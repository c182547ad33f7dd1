import assert from "node:assert/strict";
import { backupSubjectOf, factsOfCluster } from "../../../../provider/backup/subject";
import { chooseMembers } from "../../../../provider/backup/snapshot/take-snapshot";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { observe } from "../../../../provider/observe/observe";
import { observeForBackup } from "../../../../provider/observe/observe-for-backup";
import type { TalosApi } from "../../../../provider/ports";
import { clusterPorts, unreachable } from "../../../support/cluster-ports";
import { buildSnapshot } from "../../../support/snapshot-builder";

/** The port's methods that the role os:etcd:backup may call. */
const permitted: readonly (keyof TalosApi)[] = ["etcdStatus", "etcdMembers", "etcdAlarms"];

describe("observeForBackup", () => {
  it("matches a full observation, using only calls that its role permits", async () => {
    const ports = clusterPorts(buildSnapshot());
    const talos = new Proxy(ports.talos, {
      get: (target, name: keyof TalosApi) => {
        assert.ok(permitted.includes(name), name);
        return Reflect.get(target, name) as unknown;
      },
    });
    const seen = await observeForBackup({ ...ports, talos });
    const full = backupSubjectOf(await observe(ports, { nodes: undefined }));
    assert.equal(seen.clusterUid, full.clusterUid);
    assert.deepEqual(seen.etcd, full.etcd);
    assert.deepEqual(chooseMembers(seen), chooseMembers(full));
    assert.deepEqual(factsOfCluster(seen), factsOfCluster(full));
    const addressesOf = ({ nodes }: typeof seen) =>
      nodes.map(({ name, address, role, talosVersion }) => [name, address, role, talosVersion]);
    assert.deepEqual(addressesOf(seen).sort(), addressesOf(full).sort());
  });

  it("omits an unreachable member and a Node without an address", async () => {
    const ports = clusterPorts(buildSnapshot());
    const { talos, kubernetes } = ports;
    const deaf = "10.5.0.3";
    const seen = await observeForBackup({
      ...ports,
      talos: {
        ...talos,
        etcdStatus: (node) =>
          node === deaf ? Promise.reject(unreachable()) : talos.etcdStatus(node),
      },
      kubernetes: {
        ...kubernetes,
        nodes: async () =>
          (await kubernetes.nodes()).map((node) =>
            node.addresses.includes("10.5.0.4") ? { ...node, addresses: [] } : node,
          ),
      },
    });
    assert.deepEqual(
      seen.etcd.map(({ node }) => node),
      ["demo-control-plane-1"],
    );
    assert.equal(seen.nodes.length, 4);
  });

  it("names the unreachable API", async () => {
    const ports = clusterPorts(buildSnapshot());
    const gone = { ...ports.kubernetes, nodes: () => Promise.reject(unreachable("refused")) };
    await assert.rejects(observeForBackup({ ...ports, kubernetes: gone }), (error) => {
      assert.ok(error instanceof UpgradeError);
      return error.code === "CLUSTER_UNREACHABLE";
    });
  });
});
