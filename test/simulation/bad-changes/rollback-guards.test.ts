import assert from "node:assert/strict";
import { lockAnnotation } from "../../../provider/model/node";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { existingStack, member, type Stack, worker } from "../cases/existing-stack";
import { hourMs } from "./applications";

const talosVersion = "1.13.4";
const timeouts = { verifySeconds: 120, recoverySeconds: 60 };

/** On the new Talos, the kubelet never becomes ready. */
async function stackWithBadRelease(): Promise<Stack> {
  const stack = await existingStack();
  programComponents(stack.sim, ({ component, node }) =>
    component === "kubelet" && node.running.talosVersion === talosVersion ? 0 : Infinity,
  );
  return stack;
}

function lock({ sim }: Stack, name: string): void {
  const { store } = internalsOf(sim);
  const node = store.peek("Node", undefined, name) ?? assert.fail(name);
  const annotations = { ...node.metadata.annotations, [lockAnnotation]: "true" };
  store.write({ ...node, metadata: { ...node.metadata, annotations } });
}

describe("the rollback of a broken node", () => {
  const kubelet = "ghcr.io/siderolabs/kubelet:v1.34.1";
  const rows: readonly (readonly [string, string, number, (stack: Stack) => void])[] = [
    ["nothing is in its way", member, 1, () => undefined],
    ["a harmless change is staged", member, 1, (stack) => stack.stage([member])],
    ["the node has been locked", worker, 0, (stack) => lock(stack, worker)],
    [
      "another etcd is staged",
      member,
      0,
      (stack) => stack.stage([member], ["cluster", "etcd", "image"], "registry.k8s.io/etcd:v3.6.6"),
    ],
    [
      "another Kubernetes is staged",
      worker,
      0,
      (stack) => stack.stage([worker], ["machine", "kubelet", "image"], kubelet),
    ],
  ];
  for (const [title, name, rollbacks, act] of rows)
    it(`is ${rollbacks ? "made" : "refused"} if ${title}`, async () => {
      const stack = await stackWithBadRelease();
      stack.at("up", 1, () => stack.clock.after(30_000, () => act(stack)));
      const { text } = await stack.up({ talosVersion, nodes: [name], timeouts });
      assert.equal(stack.logged("rollback").length, rollbacks, text);
      assert.equal(stack.logged("down").length, 1 + rollbacks);
    });

  for (const hasBackup of [true, false])
    it(`is ${hasBackup ? "made" : "refused"} by a later job that ${hasBackup ? "has a" : "has no"} backup`, async () => {
      const stack = await stackWithBadRelease();
      const request = { talosVersion, nodes: [worker], timeouts };
      stack.at("up", 1, stack.kill);
      assert.equal((await stack.up(request)).code, "killed");
      await stack.wait(hourMs);
      if (!hasBackup) armFault(stack.sim, { kind: "talosctl-damages-file" });
      const { text } = await stack.up(request);
      assert.equal(stack.logged("rollback").length, Number(hasBackup), text);
    });
});

describe("a job that fails its first health check, and so has no backup", () => {
  it("changes nothing on the node that an earlier job has broken", async () => {
    const stack = await stackWithBadRelease();
    const request = { talosVersion, nodes: [worker], timeouts, rollbackOnFailure: false };
    stack.at("up", 1, stack.kill);
    assert.equal((await stack.up(request)).code, "killed");
    await stack.wait(hourMs);
    const { store } = internalsOf(stack.sim);
    const node = store.peek("Node", undefined, worker) ?? assert.fail();
    store.write({ ...node, spec: { ...(node.spec as object), unschedulable: false } });
    const earlier = stack.sim.log.length;
    assert.equal((await stack.up(request)).code, "HEALTH_CHECK_FAILED");
    const changes = stack.sim.log
      .slice(earlier)
      .filter(({ isMutation, detail }) => isMutation && !detail.startsWith("Lease"));
    assert.deepEqual(changes, []);
  });
});

describe("the retry of a run whose installer has failed", () => {
  for (const [hours, backups] of [
    [1, 1],
    [25, 2],
  ] as const)
    it(`has taken ${backups} backups after ${hours} hours`, async () => {
      const stack = await existingStack();
      const request = { talosVersion, nodes: [worker] };
      const repair = armFault(stack.sim, { kind: "installer-fails", node: worker });
      assert.equal((await stack.up(request)).code, "NODE_NOT_UPGRADED");
      repair();
      await stack.wait(hours * hourMs);
      assert.equal((await stack.up(request)).code, "done");
      assert.equal(stack.logged("etcd-snapshot").length, backups);
    });
});
