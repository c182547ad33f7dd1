import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { setPressure } from "../../../simulator/cluster/defects/node-pressure";
import { armFault } from "../../../simulator/cluster/faults";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { existingStack, type Stack } from "../cases/existing-stack";
import { badVersion as talosVersion } from "./breakages";
import { changedNodes } from "./late-faults";
import { addAgent } from "./node-losses";

const minuteMs = 60_000;
const workers = ["demo-worker-1", "demo-worker-2", "demo-worker-3"] as const;
const [first, second, third] = workers;
const onlyWorkers = { nodes: workers };
const withRollback = { nodes: workers, rollbackOnFailure: true };

const threeWorkers = (): Promise<Stack> => existingStack({ controlPlanes: 1, workers: 3 });
const threeMembers = (): Promise<Stack> => existingStack({ controlPlanes: 3, workers: 0 });

async function assertEnds(stack: Stack, request: Properties, expected: string): Promise<string> {
  const { code, text } = await stack.up({ talosVersion, rollbackOnFailure: false, ...request });
  assert.equal(code, expected, text);
  return text;
}

describe("a release that renames the link of a VIP", () => {
  for (const [link, code, changed] of [
    [{ interface: "eth0" }, "CHANGE_BREAKS_NODE", 1],
    [{ deviceSelector: { busPath: "0000:00:00.0" } }, "done", 3],
  ] as const)
    it(`ends as ${code} with ${JSON.stringify(link)}`, async () => {
      const stack = await threeMembers();
      const interfaces = [{ ...link, dhcp: true, vip: { ip: "10.5.0.100" } }];
      for (const node of stack.sim.nodes.values())
        setConfigurationValue(node, ["machine", "network", "interfaces"], interfaces);
      injectDefect(stack.sim, { kind: "inventory-lost", item: "link-name", talosVersion });
      await assertEnds(stack, {}, code);
      assert.equal(changedNodes(stack).length, changed);
    });
});

describe("the Kubernetes endpoint", () => {
  async function losingEndpoint(): Promise<Stack> {
    const stack = await threeMembers();
    injectDefect(stack.sim, { kind: "endpoint-skips-nodes", talosVersion });
    return stack;
  }

  it("fails every job while it is down, until that is accepted", async () => {
    const stack = await losingEndpoint();
    await assertEnds(stack, {}, "CHANGED_NODE_DEGRADED");
    await assertEnds(stack, {}, "CHANGED_NODE_DEGRADED");
    await assertEnds(stack, { allow: [`accept-loss:endpoint@${talosVersion}`] }, "done");
  });

  it("is required by the job after a kill", async () => {
    const stack = await losingEndpoint();
    stack.at("up", 3, stack.kill);
    await assertEnds(stack, {}, "killed");
    await stack.wait(60 * minuteMs);
    await assertEnds(stack, {}, "CHANGED_NODE_DEGRADED");
  });

  it("comes back with the rollback of the last node", async () => {
    const stack = await losingEndpoint();
    assert.match(await assertEnds(stack, { rollbackOnFailure: true }, "ROLLED_BACK"), /endpoint/);
    await assertEnds(stack, { rollbackOnFailure: true }, "NODE_FELL_BACK_BEFORE");
    assert.equal(changedNodes(stack).length, 2);
  });

  it("stops the next node while it is down, and lets it go when it is back", async () => {
    const stack = await threeMembers();
    const outage = { kind: "endpoint-skips-nodes" } as const;
    stack.at("down", 1, () => stack.sim.defects.add(outage));
    await assertEnds(stack, {}, "CHANGED_NODE_DEGRADED");
    assert.equal(changedNodes(stack).length, 1);
    stack.sim.defects.delete(outage);
    await assertEnds(stack, {}, "done");
  });

  it("is not required if it was down at the start", async () => {
    const stack = await threeMembers();
    injectDefect(stack.sim, { kind: "endpoint-skips-nodes" });
    await assertEnds(stack, {}, "done");
  });
});

describe("an extension service on the new Talos", () => {
  const crashing = { kind: "inventory-lost", item: "extension-service", talosVersion } as const;

  for (const runSeconds of [0.1, 1, 60])
    it(`is rolled back before the last node if it exits after ${runSeconds} s each time`, async () => {
      const stack = await threeWorkers();
      injectDefect(stack.sim, { ...crashing, runSeconds });
      await assertEnds(stack, withRollback, "ROLLED_BACK");
      assert.deepEqual(changedNodes(stack), []);
      assert.equal(stack.boots().at(-1), 0);
    });

  for (const runSeconds of [1, 60])
    it(`only delays the run if it exits once, after ${runSeconds} s`, async () => {
      const stack = await threeWorkers();
      injectDefect(stack.sim, { ...crashing, runSeconds, forSeconds: runSeconds + 1 });
      await assertEnds(stack, withRollback, "done");
    });
});

describe("pressure on a node", () => {
  function press({ sim, clock }: Stack, node: string, minutes?: number): void {
    clock.after(1, () => setPressure(sim, node, "Disk", "True"));
    if (minutes !== undefined)
      clock.after(minutes * minuteMs, () => setPressure(sim, node, "Disk", "False"));
  }

  it("stops every job while it lasts on a changed node", async () => {
    const stack = await threeWorkers();
    stack.at("down", 2, () => press(stack, first));
    assert.match(await assertEnds(stack, onlyWorkers, "CHANGED_NODE_DEGRADED"), /DiskPressure/);
    await assertEnds(stack, onlyWorkers, "CHANGED_NODE_DEGRADED");
    assert.deepEqual(changedNodes(stack), [first, second]);
    setPressure(stack.sim, first, "Disk", "False");
    await assertEnds(stack, onlyWorkers, "done");
  });

  it("is not excused on the next patch by the release that caused it", async () => {
    const stack = await threeWorkers();
    stack.at("ready", 1, () => press(stack, first));
    await assertEnds(stack, onlyWorkers, "CHANGED_NODE_DEGRADED");
    await assertEnds(stack, { ...onlyWorkers, talosVersion: "1.13.10" }, "CHANGED_NODE_DEGRADED");
    assert.deepEqual(stack.boots().filter(Boolean), [2]);
  });

  it("can be accepted", async () => {
    const stack = await threeWorkers();
    stack.at("down", 2, () => press(stack, first));
    await assertEnds(stack, onlyWorkers, "CHANGED_NODE_DEGRADED");
    await assertEnds(
      stack,
      { ...onlyWorkers, allow: [`accept-loss:node-pressure@${talosVersion}`] },
      "done",
    );
  });

  for (const [title, isRelieved, code] of [
    ["is rolled back if it lasts on the first node", true, "ROLLED_BACK"],
    ["is reported if it outlasts that rollback", false, "ROLLBACK_DID_NOT_HELP"],
  ] as const)
    it(title, async () => {
      const stack = await threeWorkers();
      stack.at("ready", 1, () => press(stack, first));
      const relieve = () => setPressure(stack.sim, first, "Disk", "False");
      if (isRelieved) stack.at("down", 2, () => stack.clock.after(1, relieve));
      await assertEnds(stack, withRollback, code);
      assert.deepEqual(changedNodes(stack), []);
    });

  it("rolls back only the node that has it, and gives the release a second try", async () => {
    const stack = await threeWorkers();
    stack.at("ready", 3, () => press(stack, third));
    stack.at("down", 4, () =>
      stack.clock.after(1, () => setPressure(stack.sim, third, "Disk", "False")),
    );
    await assertEnds(stack, withRollback, "ROLLED_BACK");
    assert.deepEqual(changedNodes(stack), [first, second]);
    await assertEnds(stack, withRollback, "done");
  });

  it("holds the release at once if two nodes have it", async () => {
    const stack = await threeWorkers();
    for (const node of [first, second]) stack.at("ready", 2, () => press(stack, node));
    for (const node of [first, second])
      stack.at("down", 3, () =>
        stack.clock.after(1, () => setPressure(stack.sim, node, "Disk", "False")),
      );
    await assertEnds(stack, withRollback, "ROLLED_BACK");
    await assertEnds(stack, withRollback, "NODE_FELL_BACK_BEFORE");
  });

  it("counts as lasting if it keeps returning", async () => {
    const stack = await threeWorkers();
    for (const turn of [2, 3]) stack.at("down", turn, () => press(stack, first, 12));
    await assertEnds(stack, onlyWorkers, "CHANGED_NODE_DEGRADED");
  });

  it("blames no change if an unchanged node has it too", async () => {
    const stack = await threeWorkers();
    for (const node of [first, third]) stack.at("down", 2, () => press(stack, node));
    await assertEnds(stack, withRollback, "CHANGED_NODE_DEGRADED");
  });

  for (const node of [first, third])
    it(`only delays the next cordon if it ends after six minutes on ${node}`, async () => {
      const stack = await threeWorkers();
      stack.at("down", 2, () => press(stack, node, 6));
      await assertEnds(stack, withRollback, "done");
      const delayMs = (stack.logged("cordon")[2]?.at ?? NaN) - (stack.logged("down")[1]?.at ?? NaN);
      assert.ok(delayMs >= 6 * minuteMs, `${delayMs} ms`);
    });

  it("is waited for if a PDB's pods have no other node", async () => {
    const stack = await existingStack({
      controlPlanes: 1,
      workers: 2,
      workloads: [{ namespace: "default", name: "web", replicas: 4, minAvailable: 3 }],
    });
    setPressure(stack.sim, second, "Disk", "True");
    stack.clock.after(6 * minuteMs, () => setPressure(stack.sim, second, "Disk", "False"));
    await assertEnds(stack, { nodes: [first, second] }, "done");
  });

  it("is named, and no regression, if it predates the run", async () => {
    const stack = await threeWorkers();
    setPressure(stack.sim, first, "Memory", "True");
    await stack.plan({ talosVersion, ...onlyWorkers });
    assert.match(stack.lines.join("\n"), /node-pressure/);
    await assertEnds(stack, withRollback, "done");
  });
});

describe("a healthy release", () => {
  it("is not blamed for a cable to a parallel worker that takes five minutes to boot", async () => {
    const stack = await existingStack({ controlPlanes: 1, workers: 4 });
    injectDefect(stack.sim, { kind: "direct-cable", nodes: [second, third] });
    const powerOn = armFault(stack.sim, { kind: "node-stays-down", node: third });
    stack.at("down", 3, () => stack.clock.after(5 * minuteMs, powerOn));
    const nodes = [...workers, "demo-worker-4"];
    await assertEnds(stack, { ...withRollback, nodes, workers: { parallel: 2 } }, "done");
    assert.match(stack.lines.join("\n"), /eth4/, "the link never lost its carrier");
  });

  it("is not blamed for a pod network that needs three minutes after a boot", async () => {
    const stack = await threeWorkers();
    addAgent(stack);
    await stack.wait(2 * minuteMs);
    for (const [index, node] of workers.entries()) {
      const repair = injectDefect(stack.sim, { kind: "pod-network-down", talosVersion, node });
      stack.at("ready", index + 1, () => stack.clock.after(3 * minuteMs, repair));
    }
    await assertEnds(stack, withRollback, "done");
  });
});
