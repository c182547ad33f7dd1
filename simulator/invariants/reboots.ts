import { persistentConfiguration } from "../cluster/sequences/configuration-work";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import {
  disruptiveActions,
  type Invariant,
  isPlainReboot,
  ourMutationOf,
  upgradeActions,
} from "./invariant";

/**
 * Watches all runs of one reboot request. Unless a machine has a staged configuration, the client does not reboot it
 * after it has rebooted or upgraded it already, nor if it joined after the first cordon. In the end, no machine is in
 * the boot that it was in at the start.
 */
export const oncePerRequest: Invariant = {
  name: "once-per-request",
  watch(sim, report) {
    const machines = () => new Map([...sim.nodes.values()].map((node) => [node.uuid, node.bootId]));
    const firstBoots = machines();
    let atFirstCordon: ReadonlyMap<string, string> | undefined;
    /** By machine: the boot in which the client first asked it to go down. */
    const ended = new Map<string, string>();
    return {
      onChange(change) {
        const act = ourMutationOf(change);
        const node = sim.nodes.get(act?.node ?? "");
        if (act === undefined || node === undefined) return;
        if (act.action === "cordon") atFirstCordon ??= machines();
        if (isPlainReboot(sim, act) && !hasStaged(sim, node)) {
          if ((ended.get(node.uuid) ?? node.bootId) !== node.bootId)
            report(`${node.name} is rebooted again`);
          if (atFirstCordon?.has(node.uuid) === false)
            report(`${node.name} is rebooted, although it joined after the request`);
        }
        const isDisruption = disruptiveActions.has(act.action) || upgradeActions.has(act.action);
        if (isDisruption && !ended.has(node.uuid)) ended.set(node.uuid, node.bootId);
      },
      onFinish() {
        for (const { name, uuid, bootId } of sim.nodes.values())
          if (firstBoots.get(uuid) === bootId) report(`${name} has not rebooted`);
      },
    };
  },
};

/** Without a reboot request, the client reboots a machine only to activate a staged configuration. */
export const noUnrequestedReboot: Invariant = {
  name: "no-unrequested-reboot",
  watch: (sim, report) => ({
    onChange(change) {
      const act = ourMutationOf(change);
      const node = sim.nodes.get(act?.node ?? "");
      if (act && node && isPlainReboot(sim, act) && !hasStaged(sim, node))
        report(`${node.name} is rebooted without a reason`);
    },
  }),
};

function hasStaged(sim: SimulatedCluster, node: SimulatedNode): boolean {
  return (persistentConfiguration(sim, node) ?? node.machineConfig) !== node.machineConfig;
}
