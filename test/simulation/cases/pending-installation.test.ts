import assert from "node:assert/strict";
import { describeStatus, readStatus } from "../../../cli/status";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { attemptAnnotation } from "../../../provider/model/fallback";
import { pinned } from "../../../simulator/cluster/factory/registry";
import { armFault } from "../../../simulator/cluster/faults";
import { internalsOf } from "../../../simulator/cluster/internals";
import { revertBootEntry } from "../../../simulator/cluster/node/install";
import { operations } from "../../../simulator/cluster/operations";
import { actAs } from "../../../simulator/cluster/record";
import { nodeAnnotations } from "../node-objects";
import { startProcess } from "../runner/engine-process";
import { existingStack, member, type Stack, versions, worker } from "./existing-stack";
import { goDown } from "../../../simulator/cluster/sequences/shutdown";

const upgrade = { talosVersion: "1.13.4", nodes: [worker] };

/** The node's installations and reboots, in order. */
function steps({ sim }: Stack, name = worker): string {
  const entries = sim.log.filter(
    ({ node, action }) => node === name && /^(installed|down)$/.test(action),
  );
  return entries.map(({ action }) => action).join(" ");
}

function slots({ node }: Stack, name = worker) {
  return [node(name).running.talosVersion, node(name).fallback?.talosVersion];
}

async function killDuringInstallation(
  { at, clock, kill, up, wait }: Stack,
  name = worker,
): Promise<void> {
  at("lifecycle-upgrade", 1, () => clock.after(1_000, kill));
  assert.equal((await up({ ...upgrade, nodes: [name] })).code, "killed");
  await wait(300_000);
}

function editAttempt({ sim }: Stack, edit: (text: string) => string | undefined): void {
  const { store } = internalsOf(sim);
  const node = store.peek("Node", undefined, worker) ?? assert.fail();
  const { [attemptAnnotation]: text = assert.fail(), ...annotations } =
    node.metadata.annotations ?? {};
  const edited = edit(text);
  if (edited !== undefined) annotations[attemptAnnotation] = edited;
  store.write({ ...node, metadata: { ...node.metadata, annotations } });
}

function deleteLease({ sim }: Stack): void {
  for (const { metadata } of sim.kubernetes.list("Lease"))
    if (metadata.name.includes("upgrade"))
      internalsOf(sim).store.delete("Lease", metadata.namespace, metadata.name);
}

describe("an installation that no boot has followed", () => {
  const events: Readonly<Record<string, (stack: Stack) => unknown>> = {
    "nothing else happens": () => undefined,
    "the Lease is deleted": deleteLease,
    "the Node is registered again": (stack) => editAttempt(stack, () => undefined),
    "the annotation is that of release 0.3.0": (stack) => {
      deleteLease(stack);
      editAttempt(stack, (text) =>
        JSON.stringify({ ...JSON.parse(text), installation: undefined }),
      );
    },
    "a run with the old version succeeds": async ({ up }) =>
      assert.equal((await up({})).code, "done"),
  };
  for (const [title, happen] of Object.entries(events))
    it(`is finished with only a reboot if, after a kill, ${title}`, async () => {
      const stack = await existingStack();
      await killDuringInstallation(stack);
      await happen(stack);
      assert.equal((await stack.up(upgrade)).code, "done");
      assert.equal(steps(stack), "installed down");
      assert.deepEqual(slots(stack), ["1.13.4", "1.13.0"]);
      assert.equal(nodeAnnotations(stack.sim, worker)[attemptAnnotation], undefined);
    });

  for (const [name, bump] of [
    [worker, { talosVersion: "1.13.5" }],
    [member, { talosVersion: "1.13.5", kubernetesVersion: "1.35.4" }],
  ] as const)
    it(`is booted before a newer patch is installed on ${name}`, async () => {
      const stack = await existingStack();
      await killDuringInstallation(stack, name);
      const { code, text } = await stack.up(bump);
      assert.equal(code, "done", text);
      assert.equal(steps(stack, name), "installed down installed down");
      for (const each of stack.names)
        assert.deepEqual(slots(stack, each), ["1.13.5", each === name ? "1.13.4" : "1.13.0"]);
    });

  it("keeps the old system if it fails on the way to a newer patch", async () => {
    const stack = await existingStack();
    const request = { ...upgrade, talosVersion: "1.13.5" };
    const repair = armFault(stack.sim, { kind: "boot-fallback", node: worker });
    await killDuringInstallation(stack);
    assert.equal((await stack.up(request)).code, "NODE_FELL_BACK");
    repair();
    await stack.wait(600_000);
    assert.equal((await stack.up(request)).code, "done");
    assert.deepEqual(slots(stack), ["1.13.5", "1.13.0"]);
  });

  it("is waited for while the installer of a killed run is still running", async () => {
    const stack = await existingStack({ durations: { install: 1_200_000 } });
    await killDuringInstallation(stack);
    assert.equal((await stack.up(upgrade)).code, "done");
    assert.equal(stack.logged("lifecycle-upgrade").length, 1);
    assert.equal(steps(stack), "installed down");
  });

  it("is known although the node restarted while its image was pulled again", async () => {
    const stack = await existingStack();
    stack.at("cordon", 1, () => {
      for (const images of Object.values(stack.node(worker).images)) images.clear();
      stack.at("pull-image", stack.logged("pull-image").length + 1, () =>
        goDown(stack.sim, stack.node(worker), "power"),
      );
    });
    await killDuringInstallation(stack);
    assert.equal((await stack.up(upgrade)).code, "done");
    assert.equal(steps(stack), "down installed down");
  });

  it("is finished by the same run after the connection was lost", async () => {
    const stack = await existingStack();
    armFault(stack.sim, { kind: "apid-stream-dies", node: worker });
    assert.equal((await stack.up(upgrade)).code, "done");
    assert.equal(steps(stack), "installed down");
  });

  for (const staysDown of [false, true])
    it(`waits for an etcd member that ${staysDown ? "fails" : "reboots"} meanwhile`, async () => {
      const stack = await existingStack();
      const { sim, clock, at, up, node } = stack;
      const other = "demo-control-plane-3";
      const request = { ...upgrade, nodes: [member] };
      const repair = staysDown
        ? armFault(sim, { kind: "node-stays-down", node: other })
        : undefined;
      at("lifecycle-upgrade", 1, () =>
        clock.after(1_000, () =>
          actAs(sim, "kernel", () => operations.reboot(sim, node(other), "force")),
        ),
      );
      if (repair !== undefined) {
        assert.equal((await up(request)).code, "CHECKS_FAILED");
        assert.equal(steps(stack, member), "installed");
        repair();
        await stack.wait(600_000);
      }
      assert.equal((await up(request)).code, "done");
      assert.equal(steps(stack, member), "installed down");
      assert.ok((node(member).lastDownAt ?? 0) > (node(other).lastUpAt ?? Infinity));
    });

  it("is repeated after a reboot has shown that it did not happen", async () => {
    const stack = await existingStack();
    const repair = armFault(stack.sim, { kind: "installer-fails", node: worker });
    await killDuringInstallation(stack);
    repair();
    assert.equal((await stack.up(upgrade)).code, "done");
    assert.equal(steps(stack), "down installed down");
    assert.deepEqual(slots(stack), ["1.13.4", "1.13.0"]);
  });

  it("is not repeated while another node has become unhealthy during that reboot", async () => {
    const stack = await existingStack();
    const repair = armFault(stack.sim, { kind: "installer-fails", node: worker });
    await killDuringInstallation(stack);
    repair();
    stack.at(
      "down",
      1,
      () => void armFault(stack.sim, { kind: "kubelet-not-ready", node: member }),
    );
    assert.equal((await stack.up(upgrade)).code, "CHECKS_FAILED");
    assert.equal(steps(stack), "down");
  });

  it("counts as a fallback once a confirmed one does not boot either", async () => {
    const stack = await existingStack();
    armFault(stack.sim, { kind: "boot-fallback", node: worker });
    await killDuringInstallation(stack);
    assert.equal((await stack.up(upgrade)).code, "NODE_FELL_BACK");
    await stack.wait(600_000);
    assert.equal((await stack.up(upgrade)).code, "NODE_FELL_BACK_BEFORE");
    assert.equal(steps(stack), "installed down installed down");
    assert.equal(slots(stack)[0], "1.13.0");
  });

  for (const kind of ["installer-fails", "installer-fails-late"] as const)
    it(`costs neither the old system nor another reboot after ${kind}`, async () => {
      const stack = await existingStack();
      const repair = armFault(stack.sim, { kind, node: worker });
      assert.equal((await stack.up(upgrade)).code, "NODE_NOT_UPGRADED");
      repair();
      assert.equal((await stack.up(upgrade)).code, "done");
      assert.equal(steps(stack), "installed down");
    });

  it("does not make every retry reboot a node whose installer keeps failing in an unknown way", async () => {
    const stack = await existingStack();
    armFault(stack.sim, { kind: "installer-fails-late", node: worker });
    const codes = [];
    for (let job = 0; job < 3; job += 1) {
      codes.push((await stack.up(upgrade)).code);
      revertBootEntry(stack.node(worker));
    }
    assert.deepEqual(codes, ["NODE_NOT_UPGRADED", "NODE_NOT_UPGRADED", "NODE_FELL_BACK_BEFORE"]);
    assert.equal(stack.logged("down").length, 1);
  });

  it("is named while nobody requests it, and refuses other changes of the node until it is cancelled", async () => {
    const stack = await existingStack();
    const { sim, files, up, plan, lines, node, settle } = stack;
    await killDuringInstallation(stack);
    assert.equal((await up({})).code, "done");
    lines.length = 0;
    assert.deepEqual(await plan({}), []);
    const { dependencies } = startProcess({ sim, files, name: "cli", onLine: () => undefined });
    const parsed = parseRequest({ ...versions, talosconfig: "none" }, dependencies.inputContext());
    assert.ok(parsed.kind === "request");
    const status = await settle(readStatus(parsed.request, false, dependencies));
    for (const text of [lines.join("\n"), describeStatus(status, 0)])
      assert.match(text, new RegExp(`v1\\.13\\.4[^]*talosctl rollback -n ${node(worker).address}`));

    for (const request of [{ rebootRequest: "firmware" }, { talosVersion: "1.13.3" }])
      assert.equal((await up(request)).code, "INSTALLATION_PENDING");
    assert.deepEqual(stack.boots(), [0, 0, 0, 0]);

    operations.rollback(sim, node(worker));
    await stack.wait(600_000);
    assert.equal((await up({ ...upgrade, talosVersion: "1.13.5" })).code, "done");
    assert.deepEqual(slots(stack), ["1.13.5", "1.13.0"]);
  });
});

describe("an installer that is pinned by tag and digest", () => {
  it("is installed", async () => {
    const stack = await existingStack();
    const tagged = stack.node(worker).running.image.replace("v1.13.0", "v1.13.4");
    const installerImage = `${tagged}@${pinned(tagged).split("@")[1]}`;
    const { code, text } = await stack.up({ ...upgrade, installerImage });
    assert.equal(code, "done", text);
    assert.equal(slots(stack)[0], "1.13.4");
  });
});
