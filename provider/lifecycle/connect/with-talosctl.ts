import { textValue, UpgradeError } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import { type ClusterSnapshot, kubernetesVersionsOf, talosVersionsOf } from "../../model/snapshot";
import { highestVersion, isOlder, minorOf, type Version } from "../../model/version";
import type { Clock, Files, TalosApi, Talosctl } from "../../ports";
import { printLine } from "../../adapters/system/engine-log";
import type { Environment } from "../../adapters/system/environment";
import { withTemporaryDirectory } from "../../adapters/system/temporary-directory";
import type {
  DefectiveClients,
  FoundTalosctl,
  TalosctlLocations,
  TalosctlRequest,
  VersionsAhead,
} from "../../adapters/talosctl/find-talosctl";
import { readMatrix } from "./matrix-file";
import { chooseHopClients } from "./hop-clients";
import { readTalosconfig } from "./read-access";
import { desiredVersions } from "../../model/desired-system";
import { mayLoseDocuments } from "../../model/lossy-talosctl";
import { configuredVersion, imageEntries } from "../../model/changes/kubernetes-images";
import { documentLossFixedIn } from "../../errors/client-check";
import type { TalosEndpoints } from "./worker-endpoints";

interface TalosctlPorts {
  readonly files: Files;
  readonly clock: Clock;
  readonly environment: () => Environment;
  readonly log?: (line: string) => void;
}

/** What determines the talosctl to use. */
export interface TalosctlSelection {
  readonly request: Pick<Request, "talosVersion" | "talosconfig" | "context"> &
    Partial<Pick<Request, "kubernetesVersion" | "supportMatrix" | "overrides">>;
  /** A backup knows only the Talos versions. */
  readonly snapshot: ClusterSnapshot | Parameters<typeof talosVersionsOf>[0];
  /** The versions that `prepareTalosctl` prefetched. */
  readonly ahead?: Promise<VersionsAhead> | undefined;
  /** For a run, in which the nodes' versions change. Only a run gets the older clients that are optional. */
  readonly talos?: Pick<TalosApi, "version">;
  /** For commands that contact the cluster. */
  readonly talosEndpoints?: (() => Promise<TalosEndpoints>) | undefined;
}

/**
 * Calls `work` with a talosctl that suits the cluster and the request. The talosconfig file (mode 0600) exists only
 * while a command runs; after a SIGKILL, the command's supervisor removes it. Throws TALOSCTL_MISSING and
 * TALOSCTL_TOO_OLD before calling `work`.
 */
export async function withTalosctl<T>(
  options: TalosctlSelection,
  work: (talosctl: Talosctl) => Promise<T>,
  ports: TalosctlPorts,
): Promise<T> {
  const { request, snapshot, ahead, talos } = options;
  const { log = printLine } = ports;
  // Loaded lazily: these modules are large, and a preview with nothing pending starts no process.
  const { getTalosctl } = await import("./get-talosctl.js");
  const { talosctl } = await import("../../adapters/talosctl/talosctl.js");
  const environment = ports.environment();
  const target = highestTarget(options);
  const running = talosVersionsOf(snapshot);
  const defective = await defectiveClients(options, ports);
  const get = (wanted: TalosctlRequest): Promise<FoundTalosctl> =>
    getTalosctl({ ...wanted, ahead, defective }, talosctlLocations(environment), log);
  const newest = await get({ target, running });
  const pathsByMinor = new Map<string, string>();
  // A backup's only command works with every client.
  if ("kubeProxy" in snapshot) {
    const upgrade = { client: newest.version, target, running };
    const hops = chooseHopClients(upgrade, await readMatrix(request.supportMatrix, ports.files));
    for (const hop of hops.filter(({ isRequired }) => isRequired || talos !== undefined)) {
      const { path } = await get(hop.request).catch((error: unknown) => {
        if (hop.isRequired) throw error;
        const failed = error instanceof UpgradeError && textValue(error.values, "failed");
        const fallback = `Nodes on Talos ${hop.minor} are upgraded with talosctl ${newest.version}`;
        if (failed) log(`${fallback}, because an older one could not be downloaded: ${failed}.`);
        return newest;
      });
      if (path !== newest.path) pathsByMinor.set(hop.minor, path);
    }
  }
  const pathFor = async (node: string): Promise<string> => {
    if (pathsByMinor.size === 0) return newest.path;
    const version = await currentVersion(options, node);
    return (version && pathsByMinor.get(minorOf(version))) ?? newest.path;
  };
  const { text } = await readTalosconfig(request, ports);
  let opened = 0;
  const defaultEndpoints = async (): Promise<readonly string[]> => {
    const { workers = [], others = [] } = (await options.talosEndpoints?.()) ?? {};
    return workers.length === 0 ? [] : others;
  };
  return withTemporaryDirectory((directory) => {
    const open = (fresh: string): OpenTalosctl => {
      const file = directory.transientFile(`talosconfig-${String((opened += 1))}`, fresh);
      const clientAt = (path: string): Talosctl =>
        talosctl({
          path,
          talosconfigPath: file.path,
          context: request.context,
          defaultEndpoints,
          environment: environment.variables,
          secretsDirectory: directory.path,
        });
      const main = clientAt(newest.path);
      return {
        talosctl: main,
        forNode: (node) =>
          pathFor(node).then((path) => (path === main.path ? main : clientAt(path))),
        withTalosconfigFile: (command) => file.use(command),
      };
    };
    const read = async (): Promise<string> => (await readTalosconfig(request, ports)).text;
    return work(freshTalosctl({ text, read, open }));
  });
}

/** A node that does not respond counts as unchanged. Its command fails with any client. */
async function currentVersion(
  { snapshot, talos }: TalosctlSelection,
  address: string,
): Promise<Version | undefined> {
  const live = await talos?.version(address).catch(() => undefined);
  const nodes = "kubeProxy" in snapshot ? snapshot.nodes : [];
  return live?.talosVersion ?? nodes.find((node) => node.address === address)?.talosVersion;
}

/** A client must be as new as the newest version that it installs. */
function highestTarget({ request, snapshot }: TalosctlSelection): Version | undefined {
  const keptImage = { schematic: undefined, schematicId: undefined, installerImage: undefined };
  const nodes = "kubeProxy" in snapshot ? snapshot.nodes : [];
  return highestVersion(desiredVersions(nodes, { ...keptImage, ...request }));
}

/** The known defects are in `upgrade-k8s` and `patch`, so any client will do while Kubernetes stays. */
async function defectiveClients(
  { request, snapshot }: TalosctlSelection,
  { files }: Pick<TalosctlPorts, "files">,
): Promise<readonly DefectiveClients[]> {
  if (!("kubeProxy" in snapshot)) return [];
  const { kubernetesVersion: target, supportMatrix } = request;
  const isUpgraded =
    target !== undefined && kubernetesVersionsOf(snapshot).some((version) => version !== target);
  if (!isUpgraded && !hasMixedImages(snapshot)) return [];
  const { talos } = await readMatrix(supportMatrix, files);
  const fixes = isUpgraded ? talos.flatMap(({ oldestTalosctl }) => oldestTalosctl ?? []) : [];
  if ([...talosVersionsOf(snapshot), request.talosVersion ?? []].flat().some(mayLoseDocuments))
    fixes.push(documentLossFixedIn);
  return fixes.map((fixedIn) => {
    const latest = talos.find(({ minor }) => minor === minorOf(fixedIn))?.latest ?? fixedIn;
    return { fixedIn, replacement: isOlder(latest, fixedIn) ? fixedIn : latest };
  });
}

/** A rollback may be due although nothing runs the new version, because a component that fails to start reports none. */
function hasMixedImages({ nodes }: ClusterSnapshot): boolean {
  const versions = nodes.flatMap((node) =>
    imageEntries(node.configuration?.images ?? {}).flatMap(
      ([name]) => configuredVersion(node, name) ?? [],
    ),
  );
  return new Set(versions).size > 1;
}

/**
 * Preloads the talosctl modules and prefetches the versions that `withTalosctl` will need. Never throws.
 */
export async function prepareTalosctl(
  { talosVersion }: Pick<Request, "talosVersion">,
  { environment }: Pick<TalosctlPorts, "environment">,
): Promise<VersionsAhead> {
  const { readVersionsAhead } = await import("../../adapters/talosctl/find-talosctl.js");
  return readVersionsAhead(talosVersion, talosctlLocations(environment()));
}

export function talosctlLocations(environment: Environment): TalosctlLocations {
  const { talosctl, talosReleases, searchPath, cacheDirectory, variables } = environment;
  return {
    explicit: talosctl,
    releases: talosReleases,
    searchPath,
    cacheDirectory,
    platform: process.platform,
    arch: process.arch,
    environment: variables,
  };
}

interface FreshTalosctl {
  readonly text: string;
  /** Reads the talosconfig again. If that fails, the previous one stays in use. */
  readonly read: () => Promise<string>;
  readonly open: (text: string) => OpenTalosctl;
}

interface OpenTalosctl {
  readonly talosctl: Talosctl;
  /** The client that suits the node's current version. */
  readonly forNode: (address: string) => Promise<Talosctl>;
  /** Keeps the talosconfig file on disk while the command runs. */
  readonly withTalosconfigFile: <T>(command: () => Promise<T>) => Promise<T>;
}

/** A talosctl that rereads its talosconfig before each command, because a run may outlive the certificate. */
export function freshTalosctl({ text, read, open }: FreshTalosctl): Talosctl {
  let current = { text, ...open(text) };
  const run = async <T>(
    node: string | undefined,
    command: (talosctl: Talosctl) => Promise<T>,
  ): Promise<T> => {
    const now = await read().catch(() => current.text);
    if (now !== current.text) current = { text: now, ...open(now) };
    const { talosctl, forNode, withTalosconfigFile } = current;
    const client = node === undefined ? talosctl : await forNode(node);
    return withTalosconfigFile(() => command(client));
  };
  return {
    path: current.talosctl.path,
    version: () => current.talosctl.version(),
    health: (...given) => run(given[0], (client) => client.health(...given)),
    etcdSnapshot: (...given) => run(given[0], (client) => client.etcdSnapshot(...given)),
    upgrade: (...given) => run(given[0].node, (client) => client.upgrade(...given)),
    upgradeKubernetes: (...given) =>
      run(given[0].node, (client) => client.upgradeKubernetes(...given)),
    reboot: (...given) => run(given[0].node, (client) => client.reboot(...given)),
    stageConfiguration: (...given) =>
      run(given[0], (client) => client.stageConfiguration(...given)),
    applyConfiguration: (...given) =>
      run(given[0], (client) => client.applyConfiguration(...given)),
    patchOffline: (...given) => run(given[0], (client) => client.patchOffline(...given)),
    patchConfiguration: (...given) =>
      run(given[0], (client) => client.patchConfiguration(...given)),
    forfeitLeadership: (...given) => run(given[0], (client) => client.forfeitLeadership(...given)),
    pullImage: (...given) => run(given[0], (client) => client.pullImage(...given)),
    validateConfiguration: (...given) =>
      run(undefined, (client) => client.validateConfiguration(...given)),
  };
}
