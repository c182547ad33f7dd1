import assert from "node:assert/strict";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { talosApi } from "../../../../../provider/adapters/talos/talos-api";
import type { Inventory } from "../../../../../provider/model/inventory";
import { inventorySchema } from "../../../../../provider/model/record/inventory-schema";
import { compareInventory } from "../../../../../provider/verify/compare-inventory";
import { harmfulLosses, harmlessLosses } from "../../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../../simulator/cluster/defects/inject-defect";
import { openTalosApi } from "../../../../../simulator/talos-api/talos-api";
import {
  accessTo,
  currentValidity,
  talosAuthority,
} from "../../../provider/adapters/talos/fake-apid";
import { startCluster, upgradeWorker } from "../../in-process/start-cluster";
import { testSetting } from "../../talos-api/fixtures/test-call";

const worker = "10.5.0.5";
const defect = { kind: "inventory-lost", talosVersion: "1.13.9" } as const;

describe("the inventory of a simulated node", () => {
  let close: () => void;
  afterEach(() => {
    close();
  });

  async function open(talosVersion = "1.13.0") {
    const cluster = startCluster({ talosVersion });
    const authority = await talosAuthority();
    const names = { dnsNames: ["localhost"], addresses: ["127.0.0.1"] };
    const identity = {
      ...(await authority.issueServer(names, currentValidity)),
      authority: authority.certificate,
    };
    const calendar = (at: number): Date =>
      new Date(systemClock.now() + at - cluster.sim.clock.now());
    const server = await openTalosApi({ ...testSetting(cluster.sim), calendar }, identity);
    const [text = ""] = server.endpoints.values();
    const endpoint = { text, host: "127.0.0.1", port: Number(text.split(":")[1]) };
    const client = talosApi(await accessTo(authority, [endpoint]), { clock: systemClock });
    close = () => {
      client.close();
      server.close();
    };
    /** Requires the same result from gRPC, from the in-process port, and after storing it. */
    const read = async (address = worker): Promise<Inventory> => {
      const stored: unknown = JSON.parse(JSON.stringify(await client.inventory(address)));
      const inProcess = await cluster.settle(cluster.ports.talos.inventory(address));
      assert.deepEqual(JSON.parse(JSON.stringify(inProcess)), stored);
      if (!inProcess.isIncomplete)
        assert.deepEqual(JSON.parse(JSON.stringify(inventorySchema.parse(stored))), stored);
      return inProcess;
    };
    return { ...cluster, read };
  }

  for (const item of [...harmfulLosses, ...harmlessLosses]) {
    const isHarmful = harmfulLosses.some((each) => each === item);
    it(`${isHarmful ? "fails" : "passes"} the comparison after the loss "${item}"`, async () => {
      const cluster = await open();
      injectDefect(cluster.sim, { ...defect, item });
      const before = await cluster.read();
      await upgradeWorker(cluster);
      await cluster.settle(cluster.ports.clock.sleep(30_000));
      const after = await cluster.read();
      assert.notDeepEqual(after, before);
      const { failures, unchecked } = compareInventory(before, after);
      assert.deepEqual(
        failures.map(({ kind }) => kind),
        isHarmful ? [item] : [],
      );
      assert.deepEqual(unchecked, []);
    });
  }

  it("can lose an item some time after the boot, and get it back", async () => {
    const cluster = await open();
    injectDefect(cluster.sim, {
      ...defect,
      item: "default-route",
      afterSeconds: 600,
      forSeconds: 600,
    });
    await upgradeWorker(cluster);
    for (const routes of [1, 0, 1]) {
      assert.equal((await cluster.read()).defaultRoutes?.length, routes);
      await cluster.settle(cluster.ports.clock.sleep(600_000));
    }
  });

  it("has no drivers on Talos 1.9", async () => {
    assert.equal((await (await open("1.9.5")).read()).devices, undefined);
  });

  it("is empty for a node that does not respond", async () => {
    assert.deepEqual(await (await open()).read("10.5.0.99"), { isIncomplete: true });
  });
});
