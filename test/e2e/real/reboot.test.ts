import assert from "node:assert/strict";
import { resolve } from "node:path";
import { execa } from "execa";
import { setTimeout } from "node:timers/promises";
import { type Access, runKubectl } from "../accept/commands";
import { fail, succeed } from "../../integration/engine/support/engine";
import { useRealNodes } from "./checked-upgrades";
import { longestMs } from "./real-cluster";

const running = { talos: "1.13.0", kubernetes: "1.34.0" };
const secret = "a-value-that-is-never-printed";

describe("a rolling reboot of real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--talos", running.talos, "--kubernetes", running.kubernetes],
  );

  const stage = async (addresses: readonly string[], patch: object): Promise<void> => {
    const command = ["patch", "machineconfig", "--mode=staged", "--patch", JSON.stringify(patch)];
    for (const address of addresses) await real().upgrades.talosctl([address], ...command);
  };

  it("activates staged configurations with one reboot each, despite kill -9", async () => {
    const { nodes, upgrades } = real();
    const all = [...nodes.controlPlanes, ...nodes.workers];
    upgrades.request(running);
    succeed(await upgrades.up().ended);
    await stage(all, { machine: { env: { STAGED: secret } } });
    upgrades.request(running, { rebootIfStaged: true, rebootRequest: "first" });
    const { output } = succeed(await upgrades.engine.run("dev", "preview", "--diff"));
    console.error(output);
    assert.match(output, /It changes .*machine\.env/);
    assert.ok(!output.includes(secret));
    const reboots = await countReboots(upgrades.access, () =>
      upgrades.checked(running, async () => {
        // Not the first node, which is the Kubernetes endpoint.
        await upgrades.killUpAt(/controlplane-[23]: Rebooting,/);
        assert.ok(!succeed(await upgrades.up().ended).output.includes(secret));
      }),
    );
    assert.deepEqual(Object.values(reboots), [1, 1, 1, 1]);
    for (const address of all) {
      const active = await upgrades.talosctl(
        [address],
        "get",
        "machineconfig",
        "v1alpha1",
        "-oyaml",
      );
      assert.ok(active.includes(secret), `${address} does not run what was staged`);
    }
  });

  it("stops at the first node with a broken one, and lets no retry take another", async () => {
    const { nodes, upgrades } = real();
    const members = nodes.controlPlanes.slice(1);
    const bootIds = () =>
      Promise.all(members.map((each) => upgrades.talosctl([each], "read", bootIdPath)));
    const before = await bootIds();
    await stage(members, { cluster: { etcd: { extraArgs: { "no-such-flag": secret } } } });
    const timeouts = { verifySeconds: 60, healthSeconds: 60 };
    upgrades.request(running, { rebootIfStaged: true, timeouts });
    const failure = fail(await upgrades.up().ended);
    const retry = fail(await upgrades.up().ended);

    assert.equal((await bootIds()).filter((id) => !before.includes(id)).length, 1);
    for (const output of [failure, retry]) {
      assert.match(output, /activated a staged machine configuration, which changes cluster\.etcd/);
      assert.doesNotMatch(output, /talosctl rollback/);
      assert.ok(!output.includes(secret));
    }
    const [, file = ""] = /read-backup .*?(\S+\.yaml\.age)/.exec(retry) ?? [];
    // Not `runCli`, which prints its output.
    const flags = ["--talosconfig", upgrades.access.talosconfig];
    const { stdout: previous } = await execa(
      process.execPath,
      [program, "read-backup", file, ...flags],
      { env: upgrades.environment },
    );
    assert.ok(previous.includes("machine:") && !previous.includes("no-such-flag"));
  });
});

const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");

const bootIdPath = "/proc/sys/kernel/random/boot_id";

/** How often the kubelet of each node reports a new boot during `work`. */
async function countReboots(
  access: Access,
  work: () => Promise<void>,
): Promise<Readonly<Record<string, number>>> {
  const boots = new Map<string, Set<string>>();
  const stop = new AbortController();
  const columns = "--output=custom-columns=N:.metadata.name,B:.status.nodeInfo.bootID";
  const watch = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      const { isGood, text } = await runKubectl(access, ["get", "nodes", "--no-headers", columns]);
      for (const [, name = "", id = ""] of isGood ? text.matchAll(/(\S+) +(\S+)/g) : [])
        boots.set(name, (boots.get(name) ?? new Set<string>()).add(id));
      await setTimeout(4_000);
    }
  };
  const watching = watch();
  await work().finally(() => {
    stop.abort();
    return watching;
  });
  return Object.fromEntries([...boots].map(([name, ids]) => [name, ids.size - 1]));
}
