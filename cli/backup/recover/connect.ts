import { readEnvironment } from "../../../provider/adapters/system/environment";
import type { TemporaryDirectory } from "../../../provider/adapters/system/temporary-directory";
import { authorityOf } from "../../../provider/adapters/talos/credentials";
import { accessFacts } from "../../../provider/adapters/talos/facts";
import type { TalosAccess } from "../../../provider/adapters/talos/talosconfig";
import { findTalosctl } from "../../../provider/adapters/talosctl/find-talosctl";
import { restoreCommands } from "../../../provider/adapters/talosctl/restore-commands";
import { talosctl } from "../../../provider/adapters/talosctl/talosctl";
import { hasCode, UpgradeError } from "../../../provider/errors/upgrade-error";
import { invalidInputsError } from "../../../provider/inputs/validation-error";
import { dependencies } from "../../../provider/lifecycle";
import { getTalosctl } from "../../../provider/lifecycle/connect/get-talosctl";
import { readTalosconfig } from "../../../provider/lifecycle/connect/read-access";
import { talosctlLocations } from "../../../provider/lifecycle/connect/with-talosctl";
import { surveyEndpoints } from "../../../provider/lifecycle/connect/worker-endpoints";
import { isAtLeastMinor, type Version } from "../../../provider/model/version";
import { unlessPortError } from "../../../provider/ports";
import type { Terminal } from "../../command-line/terminal";
import { onlyContext } from "../../init/only-context";
import { currentUser, withoutArguments } from "../../lease";
import { pauseUpgrades } from "../../pause";
import { type CommandRequest, readRequest } from "../../plan/plan-request";
import { openStackCluster } from "../../plan/stored-cluster";
import { openTalos } from "../open-cluster";
import type { RestorePlan } from "./plan";
import type { RestorePorts } from "./restore";

/** The cluster of a recovery script. */
export interface RestoreConnection extends RestorePorts {
  readonly talosctlPath: string;
  /** A private copy, with only the context whose certificate authority was checked. */
  readonly talosconfigPath: string;
  /** The roles of the talosconfig's certificate. */
  readonly roles: readonly string[];
}

interface Host {
  readonly terminal: Terminal;
  readonly directory: TemporaryDirectory;
  readonly print: (line: string) => void;
}

/**
 * Reads the stack once. Its backend or secrets provider may run on this very cluster, so nothing uses them afterwards.
 * Throws TALOSCONFIG_FOREIGN, and the errors of reading a stack and of finding talosctl.
 */
export async function connect(plan: RestorePlan, host: Host): Promise<RestoreConnection> {
  const { clock } = dependencies;
  const { variables } = readEnvironment();
  const { access, text, ...stack } = await readCredentials(plan, host.terminal);
  const { talos, client, endpoints } = await openTalos(stack.request, dependencies);
  const endpointRoles = surveyEndpoints(await client.client(), access.endpoints, clock);
  const versions = plan.nodes.map(async ({ address }) => {
    const version =
      address === undefined ? undefined : await unlessPortError(talos.version(address));
    return version?.talosVersion ?? [];
  });
  const commandOptions = {
    path: await chooseTalosctl((await Promise.all(versions)).flat(), host.print),
    talosconfigPath: host.directory.write("talosconfig", text),
    context: undefined,
    environment: variables,
    secretsDirectory: host.directory.path,
    defaultEndpoints: async (): Promise<readonly string[]> => {
      const { workers, others } = await endpointRoles();
      return workers.length === 0 ? [] : others;
    },
  };
  return {
    talos,
    talosctl: { ...talosctl(commandOptions), ...restoreCommands(commandOptions) },
    endpoints,
    pauseUpgrades: (reason) => pause(stack, reason),
    clock,
    talosctlPath: commandOptions.path,
    talosconfigPath: commandOptions.talosconfigPath,
    roles: accessFacts(access.certificate).roles,
  };
}

interface Credentials extends CommandRequest {
  readonly access: TalosAccess;
  /** Secret. */
  readonly text: string;
}

/**
 * The stack or the file may hold another cluster's talosconfig by the time the script runs. With the right one, TLS
 * rejects the nodes of any other cluster, even at the same addresses.
 */
async function readCredentials(plan: RestorePlan, terminal: Terminal): Promise<Credentials> {
  const given = {
    texts: new Map(Object.entries(plan.flags)),
    lists: new Map<string, readonly string[]>(),
    switches: new Set<string>(),
    positional: undefined,
  };
  const { files } = dependencies;
  const read = await readRequest(given, { ...terminal, files, ...withoutArguments("lease") });
  if (read.kind === "invalid") throw invalidInputsError(read.validationErrors);
  const { text: whole, access } = await readTalosconfig(read.request, dependencies);
  const { context } = access;
  const [found, expected] = [authorityOf(access), plan.talosAuthority];
  if (found !== expected)
    throw new UpgradeError("TALOSCONFIG_FOREIGN", { values: { context, found, expected } });
  const text = onlyContext(whole, context);
  const request = { ...read.request, talosconfig: { kind: "content", content: text } as const };
  return { request, stack: read.stack, access, text };
}

/** A client of the nodes' minor is preferred. A restore must not depend on a download, and its commands are old. */
async function chooseTalosctl(running: readonly Version[], print: Host["print"]): Promise<string> {
  const locations = talosctlLocations(readEnvironment());
  try {
    return (await getTalosctl({ target: undefined, running }, locations, print)).path;
  } catch (error) {
    if (!hasCode(error, "TALOSCTL_TOO_OLD")) throw error;
    const needsDebug = running.some((version) => isAtLeastMinor(version, 13));
    const oldest = { target: undefined, running: needsDebug ? ["1.13.0"] : [] };
    return (await findTalosctl(oldest, locations).catch(() => Promise.reject(error))).path;
  }
}

/**
 * Uses the admin kubeconfig from Talos, because the stack's may depend on a login or a proxy that is still down. The
 * stack's is the fallback for a machine that has no other route to the Kubernetes API.
 */
async function pause({ request, stack }: CommandRequest, reason: string): Promise<void> {
  const cluster = await dependencies
    .openCluster({ ...request, kubeconfig: undefined })
    .catch((error: unknown) => {
      if (request.kubeconfig === undefined) throw error;
      return openStackCluster(request, stack, dependencies);
    });
  try {
    const access = { leases: cluster.leases, request: request.lease, clock: dependencies.clock };
    await pauseUpgrades(access, { by: currentUser(), reason });
  } finally {
    cluster.close();
  }
}
