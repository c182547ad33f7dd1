import { readStoredConfiguration } from "../../../backup/read-configuration";
import { configurationLocation } from "../../../backup/previous-configurations";
import { cliCommand } from "../../../errors/commands";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { Restaging } from "../../../model/unresolved";
import { readStaged } from "../../../observe/configuration-reader";
import { pendingRepair } from "../../job/hop/hop-policy";
import { replan } from "../../job/replan";
import type { RunState } from "../../job/run-state";
import { warnOfError } from "../../job/warn-of-error";
import { differsOnlyInImages, noteRestaged, readConfigurations, restage } from "./keep-staged";
import { controlPlaneAddresses } from "../../../backup/subject";

/**
 * Stages again, from its backup, what a killed run has discarded with a patch.
 *
 * @throws UpgradeError STAGED_CONFIGURATION_CHANGED once, if that is impossible; CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function recoverStaged(run: RunState): Promise<void> {
  const { restaging = [] } = run.unresolved;
  if (restaging.length === 0) return;
  for (const entry of restaging) {
    if (await recover(run, entry)) continue;
    run.record.note({ kind: "restaged", node: entry.node, digest: entry.digest });
    const location = configurationLocation({ path: entry.backup }, entry.node, "staged") ?? "";
    const read = cliCommand("read-backup", { words: [location] });
    const error = new UpgradeError("STAGED_CONFIGURATION_CHANGED", {
      values: { node: entry.node, change: "discarded", read },
    });
    if (pendingRepair(run) === undefined) throw error;
    warnOfError(run, "The repair continues:", error);
  }
  await replan(run);
}

/** False if the configuration is neither on the node nor can be staged again. */
async function recover(run: RunState, { node: name, digest, backup }: Restaging): Promise<boolean> {
  const { ports, request, snapshot } = run;
  const node = snapshot.nodes.find((each) => each.name === name);
  if (node === undefined) {
    run.record.note({ kind: "restaged", node: name, digest });
    return true;
  }
  const now = await readConfigurations(run, node);
  if (now.staged !== undefined) {
    noteRestaged(run, name, now.staged.text);
    return true;
  }
  const controlPlane = controlPlaneAddresses(snapshot);
  const read = (kind: "active" | "staged"): Promise<string | undefined> => {
    const location = configurationLocation({ path: backup }, name, kind) ?? "";
    return readStoredConfiguration(ports, { location, request, controlPlane });
  };
  const [active, text] = await Promise.all([read("active"), read("staged")]);
  if (active === undefined || text === undefined) return false;
  // A reboot or its owner has activated it.
  if (differsOnlyInImages(run, text, now.active)) {
    noteRestaged(run, name, now.active);
    return true;
  }
  // At the next boot, the saved one would undo what someone has applied since.
  if (!differsOnlyInImages(run, active, now.active)) return false;
  const facts = readStaged(ports.talos, { active, persistent: text }).staged;
  const staged = facts && { text, facts };
  await restage(run, { node: name, address: now.address, active, staged });
  return true;
}
