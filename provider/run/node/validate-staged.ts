import { UpgradeError } from "../../errors/upgrade-error";
import type { Node } from "../../model/node";
import type { Ports } from "../../ports";
import { modeOf, redactValues, validateConfiguration } from "../../preflight/read-rejected";
import { withRetry } from "../../verify/wait-for";

/**
 * Validates the configuration that the node's reboot would activate, which may have been staged after the preflight
 * checks. Talos has validated it only for the running version (v1.13.0 …/v1alpha1_server.go, ApplyConfiguration).
 *
 * @throws UpgradeError STAGED_CONFIGURATION_REJECTED, CLUSTER_CALL_FAILED.
 */
export async function validateStaged(ports: Ports, node: Node): Promise<void> {
  if (node.staged === undefined) return;
  const problem = await withRetry(ports, {
    node: node.name,
    what: "its staged machine configuration to be validated",
    request: async () => {
      const text = await ports.talos.persistentConfiguration(node.address);
      return text === undefined
        ? undefined
        : validateConfiguration(ports.talosctl, text, modeOf(node));
    },
  });
  if (problem === undefined) return;
  const values = { node: node.name, reason: redactValues(problem) };
  throw new UpgradeError("STAGED_CONFIGURATION_REJECTED", { values });
}
