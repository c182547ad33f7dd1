// In a large cluster, each changed Node keeps its own entry of the hop. See `state/recorded-nodes.ts`.
import { msg } from "../../../errors/message";
import { clusterCommand } from "../../../errors/shell-commands";
import { changeAnnotation } from "../../../model/node";
import { isPortError, unlessPortError } from "../../../ports";
import { dueCopies } from "../../../state/recorded-nodes";
import { asWaiting } from "../../../verify/wait-for";
import { jobCache, type RunState } from "../../job/run-state";

const deniedNodes = jobCache(() => new Set<string>());

/**
 * Call between two changes. Moves the entries of earlier nodes to their Nodes. One that cannot be written stays in the run
 * record.
 *
 * @throws UpgradeError LEASE_LOST.
 */
export async function copyEntriesToNodes(run: RunState): Promise<void> {
  const denied = deniedNodes(run);
  for (const { node, text, digest } of dueCopies(run.hopRecord.current)) {
    if (denied.has(node)) continue;
    try {
      await run.ports.kubernetes.annotateNode(node, { [changeAnnotation]: text });
      run.changes.amend(node, { copy: digest });
    } catch (error) {
      if (!isPortError(error)) throw error;
      if (["unreachable", "conflict", "not-found"].includes(error.kind)) continue;
      if (denied.size === 0)
        run.ports.reporter.warn(
          `${node}: its Node does not accept the annotation ${changeAnnotation} (${error.message}). If the run record has no room for what the nodes had before, a later run cannot roll them back. Exempt this annotation from the admission policy.`,
        );
      denied.add(node);
    }
  }
}

/** Call once the upgrade is verified. A copy that stays has no effect, because no record lists it. */
export async function removeCopies(run: RunState): Promise<void> {
  const { kubernetes, reporter } = run.ports;
  const written = run.changes.own.filter(({ copy }) => copy !== undefined);
  const found = run.snapshot.nodes.filter(({ storedChange }) => storedChange !== undefined);
  const names = new Set([...written.map(({ node }) => node), ...found.map(({ name }) => name)]);
  try {
    for (const name of names)
      await unlessPortError(
        kubernetes.annotateNode(name, { [changeAnnotation]: null }),
        "not-found",
      );
  } catch (error) {
    reporter.warn(
      msg`Some Nodes still have an annotation of this upgrade: ${asWaiting(error).reason}. To remove it: ${clusterCommand`kubectl annotate nodes --all ${changeAnnotation}-`}`,
    );
  }
}
