import assert from "node:assert/strict";
import type { Fields } from "../../../../provider/model/fields";
import type { ObjectSelection } from "../../../../provider/ports";
import { longhornRisks } from "../../../../provider/storage/longhorn-risks";
import { rowsOf } from "../../../support/rows-of";

const policies: Readonly<Record<string, string>> = {
  evict: "block-for-eviction",
  "evict-last": "block-for-eviction-if-contains-last-replica",
  block: "block-if-contains-last-replica",
  stopped: "allow-if-replica-is-stopped",
  always: "always-allow",
};

/** `a b:cordoned` as `[["a"], ["b", "cordoned"]]`. */
const entries = (cell: string) => cell.split(" ").map((word) => word.split(":"));

/** A volume is written `<replicas wanted>@<node it is attached to> <nodes of its replicas>`. */
function volumeObjects(cell: string, index: number) {
  const [[head = "", dataLocality] = [], ...replicas] = entries(cell);
  const [wanted, currentNodeID] = head.split("@");
  const name = `pvc-${index}`;
  const state = currentNodeID === "" ? "detached" : "attached";
  return {
    volume: {
      metadata: { name },
      spec: { numberOfReplicas: Number(wanted), dataLocality },
      status: { state, robustness: "healthy", currentNodeID },
    },
    replicas: replicas.map(([nodeID, health]) => ({
      spec: { volumeName: name, nodeID, healthyAt: health === "rebuilding" ? "" : "2026-11-23" },
    })),
  };
}

/** The risks of node `a`. Longhorn does not run on the control-plane node. */
async function risksOf(policy: string, nodeCell: string, volumeCell: string) {
  const nodes = entries(nodeCell);
  const volumes = volumeCell.split(", ").map(volumeObjects);
  const all: Readonly<Record<string, readonly Fields[]>> = {
    "v1 Node": [...nodes, ["control-plane"]].map(([name, state]) => ({
      metadata: { name },
      spec: { unschedulable: state === "cordoned" },
      status: { conditions: [{ type: "Ready", status: "True" }] },
    })),
    Node: nodes.map(([name, state]) => ({
      metadata: { name },
      spec: {
        allowScheduling: state !== "disabled",
        disks: state === "diskless" ? {} : { default: { allowScheduling: true } },
      },
    })),
    InstanceManager: nodes.map(([nodeID]) => ({ spec: { nodeID } })),
    Setting: [{ metadata: { name: "node-drain-policy" }, value: policies[policy] }],
    Volume: volumes.map(({ volume }) => volume),
    Replica: volumes.flatMap(({ replicas }) => replicas),
  };
  const objects = ({ apiVersion, kind }: ObjectSelection) =>
    Promise.resolve(all[apiVersion === "v1" ? `v1 ${kind}` : kind]);
  const down = nodes.flatMap(([name = "", state]) => (state === "away" ? [name] : []));
  return (await longhornRisks({ objects }, { node: "a", down, now: 0 })) ?? [];
}

describe("longhornRisks", () => {
  // Policy, nodes, volumes, and the risk: its kind, the effect on the drain, the suggested policy.
  for (const [policy = "", nodes = "", volumes = "", expected = ""] of rowsOf(`
    stopped    | a b            | 1@b a                  | only-copy blocked evict-last
    stopped    | a b:diskless   | 1@b a                  | only-copy blocked always
    stopped    | a b            | 1@a a                  | only-copy
    stopped    | a b            | 1@ a                   | only-copy
    stopped    | a b            | 2@b a b:rebuilding     | last-copy blocked always
    always     | a b            | 1@b a                  | only-copy
    block      | a              | 1@a a                  | only-copy blocked stopped
    block      | a              | 3@a a                  | only-copy blocked stopped
    block      | a b            | 2@a a                  | last-copy blocked evict-last
    block      | a b            | 1@a:strict-local a     | only-copy blocked stopped
    block      | a b            | 1@a:strict-local a, 1@a b | only-copy blocked always
    block      | a b c          | 3@a a b c              |
    block      | a b:cordoned   | 2@a a b                | only-copy blocked stopped
    block      | a b:cordoned   | 2@a a b:rebuilding     | only-copy blocked stopped
    block      | a b:cordoned c | 2@a a b:rebuilding     | last-copy blocked evict-last
    always     | a b:cordoned   | 2@a a b                |
    evict      | a b c          | 3@a a b c              | only-copy blocked evict-last
    evict      | a b c          | 3@b a:rebuilding b c   | only-copy blocked evict-last
    evict      | a b c          | 2@a a b                | only-copy moves-copy
    evict      | a b c          | 2@b b c                |
    evict      | a b c:disabled | 2@a a b                | only-copy blocked evict-last
    evict      | a b c:cordoned | 2@a a b                | only-copy blocked evict-last
    evict      | a b c:away     | 2@a a b                | last-copy blocked evict-last
    evict-last | a b c          | 3@a a b c              |
    evict-last | a b            | 1@a a                  | only-copy moves-copy
    evict-last | a              | 1@a a                  | only-copy blocked stopped
    evict-last | a b            | 2@a a b:rebuilding     | last-copy blocked stopped
  `)) {
    it(`${policies[policy]}, nodes ${nodes}, volumes ${volumes}: ${expected || "no risk"}`, async () => {
      const [kind, drain, advised = ""] = expected.split(" ");
      const risks = await risksOf(policy, nodes, volumes);
      assert.deepEqual(
        risks.map((risk) => [risk.kind, risk.drain, risk.policy]),
        expected === "" ? [] : [[kind, drain, policies[advised]]],
      );
    });
  }

  for (const volume of ["2@a a b", "2@a a b:rebuilding"])
    it(`names the node whose cordon is the cause, for the volume ${volume}`, async () => {
      const [risk] = await risksOf("block", "a b:cordoned", volume);
      assert.deepEqual(risk?.cordoned, ["b"]);
    });

  it("names the policy when other healthy replicas exist", async () => {
    const [risk] = await risksOf("evict", "a b c", "3@a a b c");
    assert.match(risk?.reason ?? "", /block-for-eviction/);
  });
});
