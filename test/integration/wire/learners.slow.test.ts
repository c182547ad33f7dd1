import assert from "node:assert/strict";
import { readEtcdViews } from "../../../provider/observe/read-etcd-views";
import { readEtcd } from "../../../provider/run/cluster/etcd/leadership";
import { systemClock } from "../../../provider/adapters/system/clock";
import { talosApi } from "../../../provider/adapters/talos/talos-api";
import { parseTalosconfig } from "../../../provider/adapters/talos/talosconfig";
import { armFault } from "../../../simulator/cluster/faults";
import { nodeAt, titleOf, useWireCluster, type WirePair, wirePairs } from "./wire-cluster";

/** A member that has not been promoted, seen by the real talosctl and by our adapter. */
function learnerSuite(pair: WirePair): void {
  describe(`a learner, for ${titleOf(pair)}`, () => {
    const cluster = useWireCluster(pair);

    it("reports its status, and refuses to list members and alarms", async () => {
      const { address, name } = nodeAt(cluster().controlPlanes, 1);
      const clear = armFault(cluster().simulator.sim, { kind: "etcd-learner", node: name });
      assert.match((await cluster().succeeds(`etcd status -n ${address}`)).stdout, / true /);
      for (const what of ["members", "alarm list"]) {
        const refused = await cluster().fails(`etcd ${what} -n ${address}`);
        assert.match(refused, /code = Unknown .*rpc not supported for learner/s);
      }
      clear();
      await cluster().succeeds(`etcd members -n ${address}`);
    });

    it("is recognized as a learner by the adapter", async () => {
      const { controlPlanes, simulator } = cluster();
      const { name } = nodeAt(controlPlanes, 1);
      const parsed = parseTalosconfig(simulator.talosconfig, { now: Date.now() });
      assert.equal(parsed.kind, "access");
      const talos = talosApi(parsed.access, { clock: systemClock });
      const clear = armFault(simulator.sim, { kind: "etcd-learner", node: name });
      try {
        const inRun = await readEtcd(talos, controlPlanes);
        const expected = controlPlanes.map((node) => (node.name === name ? [true, 0] : [false, 3]));
        assert.deepEqual(
          inRun.map(({ isLearner, members }) => [isLearner, members.length]),
          expected,
        );
        const addresses = controlPlanes.map(({ address }) => address);
        const observed = await readEtcdViews({ talos, clock: systemClock }, addresses);
        assert.deepEqual(
          observed.map(({ isLearner, members }) => [isLearner, members.length]),
          expected,
        );
      } finally {
        clear();
        talos.close();
      }
    });
  });
}

learnerSuite(wirePairs["1.12"]);
learnerSuite(wirePairs["1.13"]);
