import assert from "node:assert/strict";
import { copyFile, readFile, stat } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { execa } from "execa";
import { installServices } from "../../bench/requests/install-services";
import { readNodeNames } from "./node-addresses";
import { fail, succeed } from "../../integration/engine/support/engine";
import { commandLines, pastedSettings } from "../../support/paste";
import { runTalosctl } from "../accept/commands";
import type { Versions } from "../accept/evaluate";
import { readKubelets } from "./bad-kubelets";
import {
  type CheckedUpgrades,
  type Kubectl,
  openUpgrades,
  requireSuccess,
  until,
  useRealNodes,
} from "./checked-upgrades";
import { cutConnection } from "./cut-connection";
import { kubernetesReleases } from "./defaults";
import { assertVersions, countReboots, readPodUids } from "./live-state";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";
import { sensors } from "./untidy-workloads";
import { replicaOn, unevictableReplica } from "./workloads";

/** Each test that upgrades Talos takes the next of these, which is quicker than going back. */
const talosPatches = ["1.13.0", "1.13.4", "1.13.5", "1.13.6", "1.13.7", "1.13.9"];

interface NodeObject {
  readonly metadata: { readonly labels: object; readonly annotations: Record<string, string> };
  readonly spec: object;
}

describe("healthy upgrades of real Talos nodes that are disturbed, under traffic, with the template's settings", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--traffic", "--talos", talosPatches.join()],
    ...["--kubernetes", `${kubernetesReleases.running},${kubernetesReleases.nextPatch}`],
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let running: Versions;
  let nextTalos: Versions;
  let reboots: readonly number[];
  let repairs: (() => Promise<unknown>)[];

  before(() => installServices(real()));

  beforeEach(async () => {
    repairs = [];
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("default");
    const [kubernetes = ""] = (await readKubelets(kubectl)).values();
    const [talos = ""] = /(?<=Talos \(v)[\d.]+/.exec(await kubectl("get nodes -o wide")) ?? [];
    running = { talos, kubernetes };
    nextTalos = { talos: talosPatches[talosPatches.indexOf(talos) + 1] ?? "", kubernetes };
    reboots = await countReboots(real().nodes);
  });

  afterEach(async () => {
    for (const repair of repairs) await repair();
    upgrades.engine.remove();
  });

  async function install(objects: readonly object[]): Promise<void> {
    repairs.push(() => kubectl("delete -f -", objects));
    await kubectl("apply -f -", objects);
    await kubectl("rollout status deployment --timeout 3m");
  }

  async function up(wanted: Versions, settings = {}) {
    upgrades.request(wanted, settings);
    return (await underTraffic(real().nodes, () => upgrades.up().ended)).result;
  }

  /** A rollback, or a second installation, would be another reboot. */
  async function assertUpgradedOnce(): Promise<void> {
    await assertVersions(kubectl, nextTalos);
    assert.deepEqual(
      await countReboots(real().nodes),
      reboots.map((count) => count + 1),
    );
  }

  /** Without the workload baseline, which the next run needs and which changes no behaviour. */
  async function readNodes(): Promise<readonly object[]> {
    const { items } = JSON.parse(await kubectl("get nodes -o json")) as { items: NodeObject[] };
    return items.map(({ metadata: { labels, annotations }, spec }) => {
      const kept = Object.entries(annotations).filter(([key]) => !key.endsWith("/belongings"));
      return { labels, annotations: Object.fromEntries(kept), spec };
    });
  }

  /** `status` prints them once the Lease of the killed run is overdue. */
  async function pasteCleanupCommands(): Promise<void> {
    const { talosconfig, kubeconfig, kubectl: binary } = upgrades.access;
    let commands: readonly string[] = [];
    await until("status to print commands", async () => {
      const status = await upgrades.runCli("status", "--talosconfig", talosconfig);
      commands = commandLines(status).filter((line) => /^ +kubectl /.test(line));
      return commands.length > 0;
    });
    const PATH = [dirname(binary), process.env["PATH"]].join(delimiter);
    await execa("sh", ["-ec", commands.join("\n")], { env: { PATH, KUBECONFIG: kubeconfig } });
  }

  it("offline: a runner that is cut off from a reboot until after its deadline rolls nothing back", async () => {
    const nodeSeconds = 180;
    upgrades.request(nextTalos, { timeouts: { nodeSeconds } });
    await underTraffic(real().nodes, async () => {
      const first = upgrades.up();
      await first.waitForOutput(/: Rebooting,/);
      await setTimeout(5_000);
      await cutConnection(real().nodes, (nodeSeconds + 40) * 1_000);
      const { exitCode, output } = await first.ended;
      if (exitCode === 0) return assert.match(output, /responds again/);
      assert.match(output, /Code: CONNECTION_LOST/);
      succeed(await upgrades.up().ended);
    });
    await assertUpgradedOnce();
  });

  it("manual installation: is booted if it is the requested image, and nothing is installed over the running system", async () => {
    const { workers, directory } = real().nodes;
    // talosctl installs before it drains, so a drain that fails leaves the installation behind.
    const blocker = unevictableReplica("worker-1", "ledger");
    await kubectl("apply -f -", blocker);
    await kubectl("rollout status deployment/ledger --timeout 3m");
    const image = `ghcr.io/siderolabs/installer:v${nextTalos.talos}`;
    await assert.rejects(
      upgrades.talosctl(workers, "upgrade", "--image", image, "--drain-timeout", "10s"),
    );
    await kubectl("delete -f -", blocker);
    await kubectl("uncordon worker-1");
    await kubectl("rollout status deployment --timeout 3m");
    // The installer writes this file.
    const readInstalledAt = async () =>
      (await stat(join(directory, "nodes/worker-1/slots/next"))).mtimeMs;
    const installedAt = await readInstalledAt();

    const other = talosPatches[talosPatches.indexOf(nextTalos.talos) + 1] ?? assert.fail();
    upgrades.request({ ...running, talos: other });
    assert.match(fail(await upgrades.up().ended), /INSTALLATION_PENDING/);

    succeed(await up(nextTalos));
    assert.equal(await readInstalledAt(), installedAt);
    await assertUpgradedOnce();
  });

  it("worker endpoint: is a warning, even if the talosconfig lists it first", async () => {
    const { controlPlanes, workers } = real().nodes;
    const access = { ...upgrades.access, talosconfig: join(upgrades.engine.directory, "first") };
    await copyFile(upgrades.access.talosconfig, access.talosconfig);
    await requireSuccess(runTalosctl(access, ["config", "endpoint", ...workers, ...controlPlanes]));
    await upgrades.engine.setSecret(
      "dev",
      "talosconfig",
      await readFile(access.talosconfig, "utf8"),
    );

    const { output } = succeed(await up(nextTalos));
    assert.match(output, new RegExp(`warning: .*worker.*${workers.join()}`));
    await assertUpgradedOnce();
  });

  it("two PDBs: the printed entry for one leaves the other in force", async () => {
    await install(["queue", "ledger"].flatMap((name) => unevictableReplica("worker-1", name)));
    const pods = await readPodUids(kubectl, "default");
    const refuse = async (allow: readonly string[]): Promise<string> => {
      upgrades.request(nextTalos, { allow });
      return fail(await upgrades.up().ended);
    };
    const printedEntries = (output: string) =>
      JSON.parse(pastedSettings(output).get("allow") ?? "[]") as string[];

    const entries = printedEntries(await refuse([]));
    const entryFor = (name: string) => `force-drain:default/${name}@${nextTalos.talos}`;
    assert.deepEqual(entries.toSorted(), [entryFor("ledger"), entryFor("queue")]);

    const output = await refuse([entryFor("queue")]);
    assert.match(output, /default\/ledger[^]*drain-blocked-by-budget/);
    assert.deepEqual(await readPodUids(kubectl, "default"), pods);
    await assertVersions(kubectl, running);

    succeed(await up(nextTalos, { allow: printedEntries(output) }));
    await assertUpgradedOnce();
  });

  it("killed drain: the printed commands restore the Nodes, and a later cordon survives the next run", async () => {
    // Whichever node is first, its drain has a pod to detach.
    await install(
      readNodeNames(real().nodes.directory).map((node) => replicaOn(node, `single-${node}`)),
    );
    const readDetached = () => kubectl("get pods -A -o jsonpath={..metadata.annotations}");
    const untouched = await readNodes();
    upgrades.request(nextTalos);

    await underTraffic(real().nodes, async () => {
      await upgrades.killUpAt(/: Draining,/, () =>
        until("a detached pod", async () => /\/detached"/.test(await readDetached())),
      );
      const cordoned = () => kubectl("get nodes --field-selector spec.unschedulable=true -o name");
      const drained = (await cordoned()).trim();
      assert.match(drained, /^node\/\S+$/);

      await pasteCleanupCommands();
      await until("the taint of the cordon to end", async () => {
        return !(await kubectl("get nodes -o jsonpath={..taints}")).includes("unschedulable");
      });
      assert.deepEqual(await readNodes(), untouched);
      assert.doesNotMatch(await readDetached(), /\/detached"/);

      await kubectl(`cordon ${drained}`);
      repairs.push(() => kubectl(`uncordon ${drained}`));
      succeed(await upgrades.up().ended);
      assert.equal((await cordoned()).trim(), drained);
      await kubectl(`uncordon ${drained}`);
    });
    await assertUpgradedOnce();
  });

  it("old crash loop: does not fail the job that follows a stop before the first kubelet", async () => {
    await install([sensors]);
    await until("one pod to crash repeatedly, and the others to work", async () => {
      const rows = await kubectl("get pods --selector app=sensors --no-headers");
      return / 0\/1 +\S+ +[3-9]/.test(rows) && rows.match(/ 1\/1 /g)?.length === 3;
    });
    const wanted = { ...running, kubernetes: kubernetesReleases.nextPatch };
    upgrades.request(wanted);

    await underTraffic(real().nodes, async () => {
      const stopped = await upgrades.interruptUpAt(/Verify the workloads on the new control plane/);
      assert.match(stopped, /Code: RUN_STOPPED/);
      const kubelets = await readKubelets(kubectl);
      assert.deepEqual(new Set(kubelets.values()), new Set([running.kubernetes]));
      succeed(await upgrades.up().ended);
    });
    await assertVersions(kubectl, wanted);
  });
});
