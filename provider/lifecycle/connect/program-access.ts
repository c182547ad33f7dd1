import { rememberSecrets } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { yamlDocument } from "../../model/parse-yaml";
import type { External } from "../../ports/external";
import { withScratchFolder } from "../../adapters/system/temporary-directory";
import { reasonOf } from "../../verify/wait-for";
import type { ClusterAccess } from "../dependencies";

/**
 * Gives programs a KUBECONFIG and a TALOSCONFIG that lead to the cluster of the run. The files, mode 0600, exist
 * while the program runs.
 */
export function withAccess(
  outside: External,
  readAccess: (() => Promise<ClusterAccess>) | undefined,
): External {
  if (readAccess === undefined) return outside;
  return {
    ...outside,
    run: async (program) => {
      const access = await readAccess();
      // A program may print what it was given.
      rememberSecrets(access.kubeconfig);
      const running = withScratchFolder((folder) => {
        const talosconfig = withDefaults(access, program.environment["UPGRADE_ADDRESS"]);
        const environment = {
          KUBECONFIG: folder.write("kubeconfig", access.kubeconfig),
          TALOSCONFIG: folder.write("talosconfig", talosconfig),
          ...program.environment,
        };
        return outside.run({ ...program, environment, secretsFolder: folder.path });
      });
      return running.catch((error: unknown) => {
        if (!(error instanceof UpgradeError)) throw error;
        return { exitCode: undefined, outcome: reasonOf(error) };
      });
    },
  };
}

/** talosctl takes the context of the run and, where that names no nodes, the one that the program is about. */
function withDefaults({ talosconfig, context }: ClusterAccess, node: string | undefined): string {
  const document = yamlDocument(talosconfig);
  document.set("context", context);
  const nodes = ["contexts", context, "nodes"];
  if (node !== undefined && !document.hasIn(nodes)) document.setIn(nodes, [node]);
  return document.toString();
}
