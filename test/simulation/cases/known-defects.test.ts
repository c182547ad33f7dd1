import assert from "node:assert/strict";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { existingStack, member, type Stack } from "./existing-stack";

describe("a setting that the new version rejects", () => {
  const rows = [
    [
      "apiServer",
      "cloud-provider",
      ["1.11.5", "1.32.9"],
      { kubernetesVersion: "1.33.5" },
      "setting-removed",
    ],
    [
      "controllerManager",
      "node-cidr-mask-size",
      ["1.13.14", "1.36.8"],
      { talosVersion: "1.14.9" },
      "node-cidr-flag-conflicts",
    ],
  ] as const;
  for (const [component, flag, [talosVersion, kubernetesVersion], request, code] of rows)
    it(`is refused before any change: ${flag}`, async () => {
      const running = { talosVersion, kubernetesVersion };
      const stack = await existingStack(running, running);
      setConfigurationValue(stack.node(member), ["cluster", component, "extraArgs"], {
        [flag]: "23",
      });
      const { text } = await stack.up({ ...running, ...request });
      assert.ok(text.includes(`(${code})`) && text.includes(flag), text);
      assert.deepEqual([...stack.logged("down"), ...stack.logged("apply-configuration")], []);
    });
});

describe("a Kubernetes upgrade on a Talos whose kubelet can hang", () => {
  const running = { talosVersion: "1.12.2", kubernetesVersion: "1.34.1" };
  const upgrade = { ...running, kubernetesVersion: "1.34.3" };
  const volume = "---\napiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\n";

  async function affectedStack(): Promise<Stack> {
    const stack = await existingStack(running, running);
    for (const node of stack.sim.nodes.values()) node.machineConfig += volume;
    return stack;
  }

  it("is refused, and finishes with the printed Talos patch first", async () => {
    const stack = await affectedStack();
    const { text } = await stack.up(upgrade);
    assert.match(text, /\(kubelet-restart-hangs\)/);
    assert.deepEqual(stack.logged("apply-configuration"), []);
    const [, talosVersion] = /config set talosVersion (\S+)/.exec(text) ?? assert.fail(text);
    assert.equal((await stack.up({ ...upgrade, talosVersion })).code, "done");
    const [firstPatch] = stack.logged("apply-configuration");
    assert.ok(stack.logged("down").every(({ at }) => at < (firstPatch?.at ?? 0)));
  });

  it("can be overruled, and is finished without the entry once it has begun", async () => {
    const stack = await affectedStack();
    stack.at("apply-configuration", 1, stack.interrupt);
    const allow = ["overrule:kubelet-restart-hangs@1.34.3"];
    assert.equal((await stack.up({ ...upgrade, allow })).code, "RUN_STOPPED");
    assert.equal((await stack.up(upgrade)).code, "done");
  });
});

describe("staged configurations in an upgrade of both components", () => {
  const both = { talosVersion: "1.13.4", kubernetesVersion: "1.35.4" };
  const activeOn = ({ sim }: Stack): string[] =>
    [...sim.nodes.values()]
      .filter(({ machineConfig }) => machineConfig.includes("nr_hugepages"))
      .map(({ name }) => name);

  for (const [title, pattern] of [
    ["every node", /./],
    ["a worker", /worker/],
  ] as const)
    it(`are activated by the reboots of the Talos upgrade, on ${title}`, async () => {
      const stack = await existingStack();
      const names = stack.names.filter((name) => pattern.test(name));
      stack.stage(names, ["machine", "sysctls"], { "vm.nr_hugepages": "1024" });
      assert.equal((await stack.up(both)).code, "done");
      assert.deepEqual(activeOn(stack), names);
      assert.deepEqual(stack.boots(), [1, 1, 1, 1]);
    });

  it("are activated if they were staged between two jobs of the Kubernetes hop", async () => {
    const stack = await existingStack();
    stack.at("apply-configuration", 1, stack.interrupt);
    assert.equal((await stack.up(both)).code, "RUN_STOPPED");
    stack.stage(stack.names, ["machine", "sysctls"], { "vm.nr_hugepages": "1024" });
    assert.equal((await stack.up(both)).code, "done");
    assert.deepEqual(activeOn(stack), stack.names);
  });

  it("are not lost if they are staged during the Kubernetes hop", async () => {
    const stack = await existingStack();
    const last = stack.names.slice(-1);
    stack.at("apply-configuration", 1, () =>
      stack.stage(last, ["machine", "sysctls"], { "vm.nr_hugepages": "1024" }),
    );
    await stack.up(both);
    assert.match((await stack.up(both)).code ?? "", /^(done|same)$/);
    assert.deepEqual(activeOn(stack), last);
  });

  it("get the new images, even if they name other ones", async () => {
    const stack = await existingStack();
    stack.stage([member], ["machine", "kubelet", "image"], "ghcr.io/siderolabs/kubelet:v1.35.2");
    assert.equal((await stack.up(both)).code, "done");
    assert.ok(stack.node(member).kubelet.image.endsWith(both.kubernetesVersion));
  });
});
