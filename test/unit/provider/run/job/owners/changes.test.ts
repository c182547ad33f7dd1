import assert from "node:assert/strict";
import { allChanges } from "../../../../../../provider/model/changes/hop-changes";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { Changes } from "../../../../../../provider/run/job/owners/changes";
import { HopRecord } from "../../../../../../provider/run/job/owners/hop-record";
import { kubernetesHop, talosHop } from "../../../model/changes/recorded-hops";

function open(stored: BegunHop | undefined, isOwnRecord = true) {
  const written: BegunHop[] = [];
  const record = new HopRecord(stored, {
    write: (hop) => void written.push(hop),
    isOwnRecord: () => isOwnRecord,
  });
  const failed = (): readonly string[] =>
    allChanges(record.current).flatMap(({ kind, node, hasFailed }) =>
      hasFailed ? `${kind} ${node}` : [],
    );
  return { changes: new Changes(record), record, written, failed };
}

const kubelet = { kind: "kubelet", from: "1.34.1", to: "1.34.3", previousTags: {} } as const;
const boot = { to: "1.13.4", previousBootId: "1" };

describe("Changes", () => {
  it("begins no hop", () => {
    const { changes, record, written } = open(undefined);
    changes.amend("a", {});
    changes.amendControlPlane(() => ({}));
    changes.forget(["a"]);
    assert.deepEqual([record.current, written, changes.nodes], [undefined, [], []]);
  });

  for (const [hop, kind, expected] of [
    [kubernetesHop, undefined, "kubelet a"],
    [talosHop, undefined, "boot a"],
    [talosHop, "kubelet", "kubelet a"],
  ] as const)
    it(`amends the ${expected} in a ${hop.kind} hop, given ${kind ?? "no kind"}`, () => {
      const { changes, failed, written } = open(hop);
      changes.amend("a", { hasFailed: true }, kind);
      assert.deepEqual([failed(), written.length], [[expected], 1]);
    });

  it("keeps a suspicion of the control plane to itself while the Lease has the record of an earlier job", () => {
    const { changes, failed, written } = open(kubernetesHop, false);
    changes.amendControlPlane(() => ({ hasFailed: true }));
    assert.deepEqual([failed(), written], [["control-plane a"], []]);
  });

  // prettier-ignore
  for (const [title, hop, names, nodes, soak, onNodes] of [
    ["one of its own", kubernetesHop, ["a"], ["b"], undefined, ["digest"]],
    ["all of its own", kubernetesHop, ["a", "b"], [], undefined, undefined],
    ["the kubelets of a Talos hop", talosHop, ["a", "b"], ["a"], "b", ["digest"]],
  ] as const)
    it(`keeps the soak and the copies that still apply once it forgets ${title}`, () => {
      const { changes, record } = open({ ...hop, soak: { node: "b" }, onNodes: ["digest"] });
      changes.forget(names, "kubelet");
      assert.deepEqual([changes.nodes, record.current?.soak?.node, record.current?.onNodes], [nodes, soak, onNodes]);
    });

  for (const [hop, expected] of [
    [kubernetesHop, [true, false]],
    [talosHop, [false, true]],
  ] as const)
    it(`counts only the revert of a ${hop.kind} hop's own change as a rollback`, () => {
      const { changes } = open(hop);
      changes.notePatch("a", kubelet, "revert");
      changes.noteRollback("b", boot);
      assert.deepEqual([changes.isRolledBack("a"), changes.isRolledBack("b")], expected);
    });

  it("keeps the boots, but not the patches, for the next hop", () => {
    const { changes } = open(talosHop);
    changes.notePatch("a", kubelet, "apply");
    changes.notePatch("b", kubelet, "revert");
    changes.noteBoot("a", { ...boot, image: "installer:v1.13.4" });
    assert.deepEqual([...changes.kubeletVersions.values()], [kubelet.to, kubelet.from]);
    changes.startHop();
    changes.noteBoot("a", boot);
    assert.deepEqual([changes.patched.size, changes.kubeletVersions.size], [0, 0]);
    assert.equal(changes.upgraded.get("a")?.image, "installer:v1.13.4");
  });
});
