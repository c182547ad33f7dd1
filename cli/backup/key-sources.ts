import { readUserDirectories } from "../../provider/adapters/system/environment";
import { requireClusterKey } from "../../provider/backup/encryption/cluster-key";
import { invalidInputsError } from "../../provider/inputs/validation-error";
import { keyPathIn } from "../../provider/model/backup-settings";
import { discoverControlPlane } from "../../provider/observe/discovered-members";
import { type Clock, type Files, isPortError } from "../../provider/ports";
import { withinDeadline } from "../../provider/ports/waiting";
import type { ParsedArguments } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { withoutArguments } from "../lease";
import { readRequest } from "../plan/plan-request";
import { readGivenKeys } from "./identities";
import { type OpenTalos, openTalos } from "./open-cluster";
import type { KeySources } from "./restore/find-keys";

interface KeyPorts {
  readonly files: Files;
  readonly clock: Clock;
}

/** The keys of a command that reads a backup. It looks for its stack and cluster only if no other key fits. */
export async function keySourcesOf(
  given: ParsedArguments,
  terminal: Terminal,
  ports: KeyPorts,
): Promise<KeySources> {
  const { files } = ports;
  return {
    ...(await readGivenKeys(given, { directory: terminal.directory, files })),
    readKeyFile: () => readKeyFile(files),
    readClusterKey: async () => {
      const read = await readRequest(given, { ...terminal, files, ...withoutArguments() });
      if (read.kind === "invalid") throw invalidInputsError(read.validationErrors);
      const cluster = await openTalos(read.request, ports);
      try {
        return await readKeyFromNodes(cluster, ports.clock);
      } finally {
        cluster.talos.close();
      }
    },
  };
}

export function readKeyFile(files: Pick<Files, "readText">): Promise<string | undefined> {
  return files.readText(keyPathIn(readUserDirectories()));
}

const discoveryMs = 20_000;

/** Needs only the Talos API, so it works while etcd is lost. Rejects if no control-plane node provides the key. */
export async function readKeyFromNodes(
  { talos, endpoints }: Pick<OpenTalos, "talos" | "endpoints">,
  clock: Clock,
): Promise<Uint8Array> {
  const discovery = withinDeadline(clock, discoveryMs, discoverControlPlane(talos, endpoints));
  const discovered = (await discovery.catch(() => [])).flatMap(({ addresses }) => addresses);
  const addresses = [...new Set([...discovered, ...endpoints])];
  return requireClusterKey({ talos, clock }, addresses).catch((error: unknown) => {
    if (!isPortError(error, "not-permitted")) throw error;
    throw new Error(`${error.message} (it needs the role os:admin)`, { cause: error });
  });
}
