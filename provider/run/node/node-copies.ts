// In a large cluster, each changed Node keeps its own entry of the hop. See `state/recorded-nodes.ts`.
import { changeAnnotation } from "../../model/node";
import { unlessPortError } from "../../ports";
import { dueCopies } from "../../state/recorded-nodes";
import { asWaiting } from "../../verify/wait-for";
import type { RunState } from "../job/run-state";

/**
 * Call between two changes. Moves the entries of earlier nodes to their Nodes. One that cannot be written stays in the run
 * record.
 *
 * @throws UpgradeError LEASE_LOST.
 */
export async function copyEntriesToNodes(run: RunState): Promise<void> {
  for (const { node, text, digest } of dueCopies(run.hopRecord.current?.nodes ?? [])) {
    const write = run.ports.kubernetes.annotateNode(node, { [changeAnnotation]: text });
    if (await unlessPortError(write.then(() => true)))
      run.hopRecord.amendNode(node, { copy: digest });
  }
}

/** Call once the upgrade is verified. A copy that stays has no effect, because no record lists it. */
export async function removeCopies(run: RunState): Promise<void> {
  const { kubernetes, reporter } = run.ports;
  const written = run.hopRecord.current?.nodes.filter(({ copy }) => copy !== undefined) ?? [];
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
      `Some Nodes still have an annotation of this upgrade: ${asWaiting(error).reason}. To remove it: kubectl annotate nodes --all ${changeAnnotation}-`,
    );
  }
}
