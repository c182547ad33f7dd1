import assert from "node:assert/strict";
import type { DiscoveredMember } from "../../../../provider/ports";
import { presentMembers } from "../../../../provider/observe/discovered-members";

function worker(name: string, address: string): DiscoveredMember {
  return { name, addresses: [address], role: "worker" };
}

const now = worker("worker-2", "10.5.1.2");

describe("presentMembers", () => {
  it("omits a machine whose address now belongs to another", () => {
    const members = [worker("worker-1", "10.5.1.2"), now];
    assert.deepEqual(presentMembers(members, [now]), [now]);
  });

  it("keeps a machine that has a Node, or an address of its own, or another name in Kubernetes", () => {
    const joining = worker("worker-3", "10.5.1.3");
    const shared = worker("worker-1", "10.5.1.2");
    const renamed = worker("worker-2.lab.local", "10.5.1.2");
    assert.deepEqual(presentMembers([joining, now], [now]), [joining, now]);
    assert.deepEqual(presentMembers([shared, now], [shared, now]), [shared, now]);
    assert.deepEqual(presentMembers([renamed], [now]), [renamed]);
  });
});
