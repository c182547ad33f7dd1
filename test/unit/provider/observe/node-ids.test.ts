import assert from "node:assert/strict";
import { nodeIdReader } from "../../../../provider/observe/node-ids";
import { PortError } from "../../../../provider/ports";
import { buildNode, snapshotOf } from "../../../support/snapshot-builder";

const node = buildNode({ role: "worker", number: 1 });
const withUuid = (systemUuid: string) => snapshotOf([{ ...node, systemUuid }]);
const unreachable = () => Promise.reject(new PortError({ kind: "unreachable", message: "down" }));

describe("nodeIdReader", () => {
  it("queries a node once for each UUID", async () => {
    let calls = 0;
    const addNodeIds = nodeIdReader({
      nodeId: () => Promise.resolve(String((calls += 1))),
      members: unreachable,
    });
    const ids = [];
    for (const uuid of ["a", "a", "b"])
      ids.push((await addNodeIds(withUuid(uuid))).nodes[0]?.nodeId);
    assert.deepEqual(ids, ["1", "1", "2"]);
  });

  it("falls back to the node's own entry in discovery", async () => {
    const members = ["other", node.name].map((name) => ({
      name,
      addresses: [],
      role: node.role,
      nodeId: `id of ${name}`,
    }));
    const addNodeIds = nodeIdReader({
      nodeId: unreachable,
      members: () => Promise.resolve(members),
    });
    assert.equal((await addNodeIds(withUuid("a"))).nodes[0]?.nodeId, `id of ${node.name}`);
  });

  it("leaves an unreachable node unchanged", async () => {
    const addNodeIds = nodeIdReader({ nodeId: unreachable, members: unreachable });
    assert.deepEqual(await addNodeIds(withUuid("a")), withUuid("a"));
  });
});
