import assert from "node:assert/strict";
import { join } from "node:path";
import { findTalosctl } from "../../../scripts/find-tools";
import type { Versions } from "../accept/evaluate";
import { queryAll, requireRecorded } from "../../integration/contract/talos-responses";
import { fail, succeed } from "../../integration/engine/support/engine";
import { type CheckedUpgrades, until, useRealMachine } from "./checked-upgrades";
import { longestMs } from "./real-cluster";
import { generateRecoveryScript } from "./recovery-script";
import { selectBootEntry } from "./boot-menu";

const kubernetes = "1.35.0";

interface Options {
  readonly allow?: readonly string[];
  readonly rebootMode?: string;
}

function request(
  upgrades: CheckedUpgrades,
  talos: string,
  { allow = [], rebootMode = "default" }: Options = {},
): Versions {
  upgrades.request(
    { talos, kubernetes },
    {
      allow: ["control-plane-downtime", ...allow],
      rebootMode,
      // The emulated CPU is slow.
      timeouts: { healthSeconds: 900, nodeSeconds: 3_600, verifySeconds: 1_800 },
    },
  );
  return { talos, kubernetes };
}

describe("a real Talos 1.12 machine", function () {
  this.timeout(longestMs);
  const real = useRealMachine("--talos", "1.12.0,1.13.0", "--kubernetes", "1.34.0,1.35.0");

  it("reaches the next minors of Talos and Kubernetes despite kill -9 during the reboot", async () => {
    const { upgrades } = real();
    const kubectl = await upgrades.inNamespace("default");
    await upgrades.checked(request(upgrades, "1.13.0"), async () => {
      await upgrades.killUpAt(/machine: Rebooting,/);
      // A run that starts while the only node is down fails with CLUSTER_UNREACHABLE.
      await until("the machine to boot", async () =>
        (await kubectl("get nodes --output=wide")).includes("Talos (v1.13.0)"),
      );
      succeed(await upgrades.up().ended);
    });
  });

  it("returns to a backup, but only with ROLL_BACK=yes", async () => {
    const { upgrades } = real();
    const store = join(upgrades.engine.directory, "by-hand");
    const flags = ["--talosconfig", upgrades.access.talosconfig];
    const kubectl = await upgrades.inNamespace("roll-back");
    await kubectl("create configmap before-backup");
    await upgrades.runCli("backup", "--directory", store, ...flags);
    await kubectl("create configmap after-backup");
    const recover = await generateRecoveryScript(upgrades, { store });

    await assert.rejects(recover(), /Code: ETCD_NOT_LOST/);
    await kubectl("get configmap after-backup");
    await recover({ ROLL_BACK: "yes" });
    const configMaps = await kubectl("get configmaps --output=name");
    assert.match(configMaps, /before-backup/);
    assert.doesNotMatch(configMaps, /after-backup/);
    assert.match(await upgrades.runCli("status", ...flags), /paused/);
    await upgrades.runCli("resume", ...flags);
  });
});

describe("a real Talos 1.13 machine", function () {
  this.timeout(longestMs);
  const real = useRealMachine();

  it("returns the recorded Talos API responses", async () => {
    const { nodes, upgrades } = real();
    const { talosconfig: admin } = upgrades.access;
    const talosctl = await findTalosctl("1.13.0");
    const [machine] = nodes.controlPlanes;
    requireRecorded(
      "1.13.0",
      await queryAll({ talosctl, admin, reader: admin, nodes: { machine } }),
    );
  });

  it("can still roll back after kill -9 during the installation and a retry", async () => {
    const { nodes, upgrades } = real();
    const talosctl = (...command: string[]) => upgrades.talosctl(nodes.controlPlanes, ...command);
    const hasLogged = async (text: string) => (await talosctl("logs", "machined")).includes(text);
    const kubectl = await upgrades.inNamespace("default");
    await upgrades.checked(request(upgrades, "1.13.4"), async () => {
      await upgrades.killUpAt(/machine: Installing/, () =>
        until("the installer to start", () => hasLogged("upgrade progress")),
      );
      // The advice on how to cancel an installation relies on this line.
      await until("the installer to finish", () => hasLogged("upgrade completed"));
      succeed(await upgrades.up().ended);
    });

    const bootId = () => kubectl("get nodes --output=jsonpath={..bootID}");
    const before = await bootId();
    await talosctl("rollback");
    await until("the machine to boot", async () => (await bootId()) !== before);
    assert.match(await kubectl("get nodes --output=wide"), /Talos \(v1\.13\.0\)/);
  });

  it("installs a new Talos in the other boot slot and boots it", async () => {
    const { upgrades } = real();
    await upgrades.checked(request(upgrades, "1.13.4"), async () =>
      succeed(await upgrades.up().ended),
    );
  });

  it("reports a fallback to the old slot, and does not retry that image", async () => {
    const { upgrades } = real();
    request(upgrades, "1.13.5");
    await upgrades.checked({ talos: "1.13.4", kubernetes }, async () => {
      assert.match(fail(await upgrades.up().ended), /Code: NODE_FELL_BACK$/m);
      assert.match(fail(await upgrades.up().ended), /NODE_FELL_BACK_BEFORE/);
      request(upgrades, "1.13.4");
      succeed(await upgrades.up().ended);
    });
  });

  it("downgrades Talos", async () => {
    const { upgrades } = real();
    await upgrades.checked(request(upgrades, "1.13.0", { allow: ["downgrade@1.13.0"] }), async () =>
      succeed(await upgrades.up().ended),
    );
  });
});

describe("a real machine that is recovered through its boot menu", function () {
  this.timeout(longestMs);
  const real = useRealMachine();

  it("gets no installation until talosctl rollback has made its system the default", async () => {
    const { nodes, upgrades } = real();
    const talosctl = (...command: string[]) => upgrades.talosctl(nodes.controlPlanes, ...command);
    const kubectl = await upgrades.inNamespace("default");
    const awaitHealth = () => until("a healthy cluster", () => talosctl("health").then(() => true));
    const rollBack = async (): Promise<void> => {
      const bootId = () => kubectl("get nodes --output=jsonpath={..bootID}");
      const before = await bootId();
      await talosctl("rollback");
      await until("the machine to boot", async () => (await bootId()) !== before);
      assert.match(await kubectl("get nodes --output=wide"), /Talos \(v1\.13\.0\)/);
    };

    request(upgrades, "1.13.4", { rebootMode: "powercycle" });
    const [failed] = await Promise.all([
      upgrades.up().ended,
      selectBootEntry(nodes.directory, "1.13.0"),
    ]);
    assert.match(fail(failed), /NODE_FELL_BACK/);
    await awaitHealth();
    request(upgrades, "1.13.4", { allow: ["retry-fallback:machine"] });
    assert.match(fail(await upgrades.up().ended), /boot-entry-not-default/);

    await rollBack();
    await awaitHealth();
    succeed(await upgrades.up().ended);
    // The installer has kept the system that worked.
    await rollBack();
  });
});
