import assert from "node:assert/strict";
import { installServices } from "../../bench/requests/install-services";
import { readNodeNames } from "./node-addresses";
import { fail, succeed } from "../../integration/engine/support/engine";
import { pastedSettings } from "../../support/paste";
import { badVersion, closedApiPort, nodesOnBadVersion, podNetwork } from "./bad-releases";
import { type CheckedUpgrades, type Kubectl, openUpgrades, useRealNodes } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import { forgetUpgrade } from "./forget-upgrade";
import { assertVersions, countReboots } from "./live-state";
import { longestMs } from "./real-cluster";
import { underTraffic } from "./under-traffic";

const running = { talos: "1.13.0", kubernetes: kubernetesReleases.running };
const wanted = { ...running, talos: badVersion };

/** It expires during the first node of a job: after its drain, and before the next node goes down. */
const oneNodePerJob = { timeouts: { runSeconds: 100 } };

describe("a Talos patch that takes several jobs on real nodes, under traffic, with the default settings", function () {
  this.timeout(longestMs);
  const real = useRealNodes(
    ...["--nodes", "3+1", "--traffic", "--talos", `${running.talos},${wanted.talos}`],
    ...["--kubernetes", running.kubernetes],
  );
  let upgrades: CheckedUpgrades;
  let kubectl: Kubectl;
  let rebootsAtStart: readonly number[];
  let repair: (() => Promise<unknown>) | undefined;

  before(() => installServices(real()));

  beforeEach(async () => {
    await forgetUpgrade(real());
    // A new stack, because the state holds a rejected version back.
    upgrades = await openUpgrades(real().nodes);
    kubectl = await upgrades.inNamespace("default");
    rebootsAtStart = await countReboots(real().nodes);
    repair = undefined;
  });

  afterEach(async () => {
    await repair?.();
    upgrades.engine.remove();
  });

  /** How often each node has rebooted in this test, in ascending order. */
  async function readReboots(): Promise<readonly number[]> {
    const counts = await countReboots(real().nodes);
    return counts.map((count, index) => count - (rebootsAtStart[index] ?? 0)).toSorted();
  }

  it("closed API port: reaches one node, and each of three jobs names it and the way back", async () => {
    repair = await closedApiPort(real());
    upgrades.request(wanted);
    await underTraffic(real().nodes, async () => {
      for (let job = 1; job <= 3; job += 1) {
        const output = fail(await upgrades.up().ended);
        assert.match(output, job === 1 ? /Code: ROLLED_BACK/ : /ROLLED_BACK|NODE_FELL_BACK_BEFORE/);
        assert.match(output, new RegExp(`error: [^]*Talos ${wanted.talos}`));
        assert.equal(pastedSettings(output).get("talosVersion"), running.talos);
        assert.deepEqual((await readReboots()).slice(0, -1), [0, 0, 0]);
      }
    });
    await assertVersions(kubectl, running);
  });

  it("lost pod network: the next job changes no further node, and rolls the first one back", async () => {
    upgrades.request(wanted, oneNodePerJob);
    await underTraffic(real().nodes, async () => {
      assert.match(fail(await upgrades.up().ended), /Code: RUN_STOPPED/);
      assert.equal((await nodesOnBadVersion(real().nodes.directory)).length, 1);
      repair = await podNetwork(real());
      assert.match(fail(await upgrades.up().ended), /Code: ROLLED_BACK/);
    });
    assert.deepEqual(await readReboots(), [0, 0, 0, 2]);
    await assertVersions(kubectl, running);
  });

  it("run limit: four jobs finish a healthy release, and no node reboots twice", async () => {
    upgrades.request(wanted, oneNodePerJob);
    await underTraffic(real().nodes, async () => {
      for (let job = 1; job < readNodeNames(real().nodes.directory).length; job += 1) {
        assert.match(fail(await upgrades.up().ended), /Code: RUN_STOPPED/);
        assert.equal((await nodesOnBadVersion(real().nodes.directory)).length, job);
      }
      succeed(await upgrades.up().ended);
    });
    assert.deepEqual(await readReboots(), [1, 1, 1, 1]);
    await assertVersions(kubectl, wanted);
  });
});
