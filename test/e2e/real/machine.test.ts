import assert from "node:assert/strict";
import { findTalosctl } from "../../../scripts/find-tools";
import { askAll, requireRecorded } from "../../integration/contract/talos-answers";
import { fail, succeed } from "../../integration/engine/support/engine";
import { type JudgedUpgrades, openUpgrades, tellOutcome } from "./checked-upgrades";
import { longestMs, type RealCluster, startRealMachine } from "./real-cluster";

const kubernetes = "1.35.0";

describe("pulumi up on a real Talos machine", function () {
  this.timeout(longestMs);
  let machine: RealCluster;
  let upgrades: JudgedUpgrades;
  const endings: (() => unknown)[] = [];

  before(async function () {
    machine = await startRealMachine(this);
    endings.push(machine.stop);
    upgrades = await openUpgrades(machine);
    endings.push(() => {
      upgrades.engine.remove();
    });
  });

  afterEach(tellOutcome);

  after(async () => {
    for (const end of endings) await end();
  });

  const request = (talos: string, ...allow: readonly string[]) => {
    upgrades.request(
      { talos, kubernetes },
      {
        allow: ["control-plane-downtime", ...allow],
        // An emulated processor takes its time.
        timeouts: { healthSeconds: 900, nodeSeconds: 3_600, verifySeconds: 1_800 },
      },
    );
  };

  it("answers as recorded, which npm test holds the simulated nodes to", async () => {
    const { talosconfig: admin } = upgrades.access;
    const talosctl = await findTalosctl("1.13.0");
    const [address] = machine.controlPlanes;
    requireRecorded(await askAll({ talosctl, admin, reader: admin, nodes: { machine: address } }));
  });

  it("installs another Talos beside the running one and boots it", async () => {
    request("1.13.4");
    await upgrades.judged({ talos: "1.13.4", kubernetes }, async () =>
      succeed(await upgrades.up().ended),
    );
  });

  it("says that the machine came back on its old slot, and does not try that again", async () => {
    request("1.13.5");
    await upgrades.judged({ talos: "1.13.4", kubernetes }, async () => {
      assert.match(fail(await upgrades.up().ended), /Code: NODE_FELL_BACK$/m);
      assert.match(fail(await upgrades.up().ended), /NODE_FELL_BACK_BEFORE/);
      request("1.13.4");
      succeed(await upgrades.up().ended);
    });
  });

  it("goes back to the older Talos", async () => {
    request("1.13.0", "downgrade");
    await upgrades.judged({ talos: "1.13.0", kubernetes }, async () =>
      succeed(await upgrades.up().ended),
    );
  });
});
