import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import type { ObjectSelection } from "../../../../provider/ports";
import { cephRisks } from "../../../../provider/storage/ceph-risks";

const now = Date.parse("2026-11-23T12:00:00Z");
const ago = (hours: number) => new Date(now - hours * 3_600_000).toISOString();

const ready = { type: "Ready", status: "True", lastHeartbeatTime: ago(0) };
const unknown = { type: "Ready", status: "Unknown", lastHeartbeatTime: ago(500) };
/** A CNI sets it when it starts and never refreshes it. */
const network = { type: "NetworkUnavailable", status: "False", lastHeartbeatTime: ago(500) };

async function kindsOf(nodes: readonly (readonly Fields[])[], lastChecked: string) {
  const metadata = { namespace: "rook", labels: { app: "rook-ceph-osd" } };
  const all: Readonly<Record<string, readonly Fields[]>> = {
    CephCluster: [{ metadata, status: { ceph: { health: "HEALTH_OK", lastChecked } } }],
    Pod: [{ metadata, spec: { nodeName: "w-1" } }],
    Node: nodes.map((conditions) => ({ status: { conditions } })),
  };
  const objects = ({ kind }: ObjectSelection) => Promise.resolve(all[kind]);
  const risks = await cephRisks({ objects }, { node: "w-1", down: [], now });
  return risks?.map(({ kind }) => kind);
}

describe("cephRisks", () => {
  for (const [title, nodes] of [
    ["NetworkUnavailable is the first condition", [[network, ready]]],
    ["most nodes have been down for weeks", [[ready], [unknown], [unknown]]],
  ] as const)
    it(`detects a stale status when ${title}`, async () => {
      assert.deepEqual(await kindsOf(nodes, ago(72)), ["unclear"]);
      assert.deepEqual(await kindsOf(nodes, ago(0)), []);
    });
});
