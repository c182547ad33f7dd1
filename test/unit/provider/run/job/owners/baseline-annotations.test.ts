import assert from "node:assert/strict";
import { BaselineAnnotations } from "../../../../../../provider/run/job/owners/baseline-annotations";

const ready = (pods: number) => ({ ready: { "StatefulSet db/main": pods }, resources: {} });

describe("BaselineAnnotations", () => {
  it("inherits only what a Node had when it was first read", () => {
    const annotations = new BaselineAnnotations();
    annotations.noteRead("w-1", "uid-1", ready(3));
    annotations.noteRead("w-1", "uid-1", ready(2));
    annotations.noteRead("w-2", "uid-2", undefined);
    annotations.noteRead("w-2", "uid-2", ready(1));
    assert.deepEqual(annotations.inherited, [ready(3)]);
    assert.deepEqual(annotations.of("w-1"), ready(2));
  });

  it("ties a new copy to the UID of its Node, and leaves a stored one as it is", () => {
    const annotations = new BaselineAnnotations();
    for (const node of ["w-1", "w-2"]) annotations.noteRead(node, `uid of ${node}`, undefined);
    annotations.setCopy("w-1", "cp-1", { ready: {} });
    annotations.setCopy("w-2", "cp-2", { ready: {}, uid: "earlier" });
    assert.deepEqual(annotations.copiesOn("cp-1"), { "w-1": { uid: "uid of w-1", ready: {} } });
    assert.deepEqual(annotations.copiesOn("cp-2"), { "w-2": { uid: "earlier", ready: {} } });
  });

  it("releases a baseline with its copy, but still knows what it has inherited", () => {
    const annotations = new BaselineAnnotations();
    annotations.noteRead("w-1", "uid-1", ready(3));
    annotations.setCopy("w-1", "cp-1", ready(3));
    annotations.release("w-1");
    assert.deepEqual(
      [annotations.of("w-1"), annotations.holderOf("w-1"), annotations.inherited],
      [undefined, undefined, [ready(3)]],
    );
  });
});
