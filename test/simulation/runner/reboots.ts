import assert from "node:assert/strict";
import { stageConfiguration } from "../../../simulator/cluster/machine-configuration/stage";
import { attachChecker } from "../../../simulator/invariants";
import { noUnrequestedReboot, oncePerRequest } from "../../../simulator/invariants/reboots";
import type { Fixture } from "./fixture";

const variable = "STAGED_BY_THE_OWNER";

/** Sets up the reboots of a scenario, and watches them over all its runs. Returns the check of a finished cluster. */
export function watchReboots({ sim, scenario, stack, request }: Fixture): () => void {
  const isRequested = request["rebootRequest"] !== undefined;
  if (!isRequested && request["rebootIfStaged"] === undefined) return () => undefined;
  const staged = (scenario.staged ?? []).flatMap((name) => sim.nodes.get(name) ?? []);
  for (const { name } of staged) stageConfiguration(sim, name, ["machine", "env", variable], "1");
  if (isRequested) {
    // The value with which a stack is created requests nothing, so this one has the least state of an existing stack.
    const clusterUid = sim.kubernetes.get("Namespace", undefined, "kube-system")?.metadata.uid;
    Object.assign(stack, { id: clusterUid, inputs: { clusterUid }, outputs: { clusterUid } });
  }
  // A second stack that is created with the value may upgrade nodes before the first has made its request.
  const hasRival = scenario.actions?.some(({ action }) => action.kind === "second-engine") === true;
  const invariants = isRequested ? (hasRival ? [] : [oncePerRequest]) : [noUnrequestedReboot];
  const checker = attachChecker(sim, invariants, {});
  return () => {
    checker.finish();
    const overwritten = sim.log.filter(({ action, by }) => action === "apply-configuration" && by);
    for (const node of staged.filter(({ name }) => !wasRolledBack(sim, name)))
      if (sim.nodes.get(node.name) === node && !overwritten.some((each) => each.node === node.name))
        assert.ok(node.machineConfig.includes(variable), `${node.name} lost what was staged`);
  };
}

/** Whether a run has staged another configuration after the node's boot, which only a rollback does. */
export function wasRolledBack({ log }: Fixture["sim"], name: string): boolean {
  const entries = log.filter(({ node, by }) => node === name && by === undefined);
  const boot = entries.findIndex(({ action }) => action === "up");
  return (
    boot !== -1 &&
    entries
      .slice(boot)
      .some(({ action, detail }) => action === "apply-configuration" && detail.startsWith("staged"))
  );
}
