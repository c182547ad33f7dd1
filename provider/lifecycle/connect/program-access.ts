import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { yamlDocument } from "../../model/parse-yaml";
import type { External } from "../../ports/external";
import { withTemporaryDirectory } from "../../adapters/system/temporary-directory";
import { firstLineOf } from "../../verify/wait-for";
import type { ClusterAccess } from "./dependencies";

/**
 * Runs the user's commands with KUBECONFIG and TALOSCONFIG set for the run's cluster. The files have mode 0600 and
 * exist only while the command runs.
 */
export function withAccess(
  external: External,
  readAccess: (() => Promise<ClusterAccess>) | undefined,
): External {
  if (readAccess === undefined) return external;
  return {
    ...external,
    run: async (command) => {
      const access = await readAccess();
      // A command may print its credentials.
      rememberSecrets(access.kubeconfig);
      const running = withTemporaryDirectory((directory) => {
        const talosconfig = withDefaults(access, command.environment["UPGRADE_ADDRESS"]);
        const environment = {
          KUBECONFIG: directory.write("kubeconfig", access.kubeconfig),
          TALOSCONFIG: directory.write("talosconfig", talosconfig),
          ...command.environment,
        };
        return external.run({ ...command, environment, secretsDirectory: directory.path });
      });
      return running.catch((error: unknown) => {
        if (!(error instanceof UpgradeError)) throw error;
        return { exitCode: undefined, outcome: firstLineOf(error) };
      });
    },
  };
}

/** Selects the run's context and, if it lists no nodes, defaults to the node that the command is for. */
function withDefaults({ talosconfig, context }: ClusterAccess, node: string | undefined): string {
  const document = yamlDocument(talosconfig);
  document.set("context", context);
  const nodes = ["contexts", context, "nodes"];
  if (node !== undefined && !document.hasIn(nodes)) document.setIn(nodes, [node]);
  return document.toString();
}
