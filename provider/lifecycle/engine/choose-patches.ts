import {
  type ImagePorts,
  type ImageQueries,
  imageQueries,
} from "../../adapters/image-factory/image-queries";
import {
  type Availability,
  availabilityOf,
  factoriesOf,
  factoryLists,
  type InstallerSource,
} from "../../adapters/image-factory/availability";
import { builtBy } from "../../adapters/image-factory/planned-images";
import type { Node } from "../../model/node";
import type { Finding } from "../../model/plan";
import type { SupportMatrix, TalosMinor } from "../../model/releases";
import type { Request, ScopedRequest } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { isOlder, minorOf, type Version, minorDistance } from "../../model/version";
import { installerImage } from "../../plan/images/installer-image";
import { intermediateMinors } from "../../plan/path/intermediate-minors";
import { isGoodPatch, patchesOf, withEarlierPatches, withPatches } from "../../plan/path/patches";
import { pathRequest, requestedNodes } from "../../plan/requested";
import type { CachedPatches, PatchKey } from "../connect/patch-cache";
import type { Dependencies } from "../connect/dependencies";
import { patchDropped, patchesFromData, patchKept, patchOlder } from "./patch-findings";
import { desiredSystem } from "../../model/desired-system";
import type { UpgradeState } from "../../state/read-state";
import { readStacks, readStackState } from "../../gate/stack-state";
import { components } from "../../model/gate";
import { runningVersions } from "../../model/target-versions";
import { readReleaseData, type ReleaseData } from "../connect/matrix-file";

/** An upgrade whose intermediate hops need a Talos patch each. */
interface Upgrade {
  readonly snapshot: ClusterSnapshot;
  readonly request: ScopedRequest;
  readonly state: Pick<UpgradeState, "patches">;
}

export interface PatchDependencies extends Pick<
  Dependencies,
  "files" | "patchCache" | "exportStack"
> {
  /** Undefined to query no factory or registry. */
  readonly images?: ImagePorts | undefined;
}

export interface PatchChoice extends CachedPatches {
  /** The release data with these patches. */
  readonly matrix: SupportMatrix;
  /** They are not plan lines, so that `pulumi up --plan` accepts an equal plan online and offline. */
  readonly findings: readonly Finding[];
  /** Holds the responses so far, so that preflight checks do not repeat a request. */
  readonly questions?: ImageQueries | undefined;
}

/**
 * Chooses the Talos patch of each minor that the upgrade passes through. In order of precedence: the user's file,
 * an unfinished run, the stacks in `after`, what some nodes already run, the last preview, the newest good patch that can be pulled, the
 * release data. Writes nothing. Throws SUPPORT_MATRIX_UNUSABLE.
 */
export async function choosePatches(
  upgrade: Upgrade,
  dependencies: PatchDependencies,
): Promise<PatchChoice> {
  const { images, patchCache } = dependencies;
  const { snapshot, request } = upgrade;
  const { matrix, pinnedMinors } = await readPreferredReleases(upgrade, dependencies);
  const minors = intermediateMinors(pathRequest(snapshot, request), matrix).filter(
    ({ minor }) => !pinnedMinors.includes(minor),
  );
  if (minors.length === 0) return { matrix, patches: [], dropped: [], findings: [] };
  const key = keyOf(upgrade);
  const questions = images && imageQueries(images);
  const context = { ...upgrade, matrix, questions, cached: await patchCache?.read(key) };
  const choices = (await Promise.all(minors.map((entry) => choosePatch(entry, context)))).flat();
  const patches = choices.map(({ version }) => version);
  return {
    matrix: withPatches(matrix, { talos: patches }),
    patches,
    dropped: choices.flatMap(({ dropped }) => dropped),
    findings: findingsOf(choices, matrix.updated, patchCache?.pathOf(key) ?? ""),
    questions,
  };
}

/** `choosePatches` for a preview, which stores its choice for later previews and runs. */
export async function previewPatches(
  upgrade: Upgrade,
  dependencies: PatchDependencies,
): Promise<PatchChoice> {
  const choice = await choosePatches(upgrade, dependencies);
  const { patches, dropped } = choice;
  if (patches.length > 0)
    await dependencies.patchCache?.write(keyOf(upgrade), { patches, dropped });
  return choice;
}

/** `choosePatches` for a run, which takes what the `check` before it chose without querying a factory again. */
export async function runPatches(
  upgrade: Upgrade,
  dependencies: PatchDependencies,
): Promise<Pick<PatchChoice, "matrix" | "patches">> {
  const checked = dependencies.patchCache?.ofThisProcess(keyOf(upgrade));
  if (checked === undefined) return choosePatches(upgrade, dependencies);
  const { matrix, pinnedMinors } = await readPreferredReleases(upgrade, dependencies);
  const patches = checked.patches.filter((version) => !pinnedMinors.includes(minorOf(version)));
  return { matrix: withPatches(matrix, { talos: patches }), patches };
}

/**
 * The release data, in which the intermediate patches that the stacks in `after` took are pinned. The user's own pins,
 * and patches that this cluster has begun to install, take precedence. Throws SUPPORT_MATRIX_UNUSABLE.
 */
async function readPreferredReleases(
  { snapshot, request, state }: Upgrade,
  { files, exportStack }: Pick<Dependencies, "files" | "exportStack">,
): Promise<ReleaseData> {
  const data = await readReleaseData(request.supportMatrix, files);
  const changesMinor = components.some((component) =>
    runningVersions(snapshot, component).some(
      (version) => minorDistance(version, request[`${component}Version`] ?? version) > 0,
    ),
  );
  if (request.after === undefined || exportStack === undefined || !changesMinor) return data;
  const states = await readStacks(request.after.stacks, async (stack) =>
    readStackState(await exportStack(stack, request.programDirectory)),
  );
  const taken = [...states.values()]
    .flatMap((each) => (each.kind === "clusters" ? each.clusters : []))
    .flatMap(({ history }) => history?.intermediate ?? [])
    .filter(({ component, version }) => {
      const isOfMinor = (other: Version): boolean => minorOf(other) === minorOf(version);
      const isPassed = runningVersions(snapshot, component).some(
        (running) => isOfMinor(running) && isOlder(version, running),
      );
      const isChosen =
        data.pinnedMinors.includes(minorOf(version)) || state.patches.some(isOfMinor);
      return !isPassed && !isChosen && (component !== "talos" || isGoodPatch(data.matrix, version));
    });
  const [talos = [], kubernetes = []] = components.map((name) =>
    taken.filter(({ component }) => component === name).map(({ version }) => version),
  );
  return {
    matrix: withPatches(data.matrix, { talos, kubernetes }),
    pinnedMinors: [...data.pinnedMinors, ...talos.map(minorOf)],
  };
}

/** Hosts of the factories that build the requested nodes' installers of a Talos version. */
export function clusterFactories(
  snapshot: ClusterSnapshot,
  request: Request,
  version: Version,
): readonly string[] {
  const nodes = requestedNodes(snapshot, request);
  return factoriesOf(installerSources(nodes, request, version));
}

function keyOf({ snapshot: { clusterUid }, request }: Upgrade): PatchKey {
  const { talosVersion, kubernetesVersion } = request;
  return { clusterUid, talosVersion, kubernetesVersion };
}

/** One for each distinct installer image that the nodes get for this version. */
function installerSources(
  nodes: readonly Node[],
  request: Request,
  version: Version,
): readonly InstallerSource[] {
  const sources = new Map<string, InstallerSource>();
  for (const node of nodes) {
    const imageOf = (to: Version): string | undefined => {
      const image = installerImage(node, request, to);
      return typeof image === "string" ? image : undefined;
    };
    const image = imageOf(version);
    if (image === undefined || sources.has(image)) continue;
    const { factory } = builtBy(image, [node], request) ?? {};
    const isDirect = image.split("/").length === 3 && image.split("/")[0] === factory;
    sources.set(image, { factory, isDirect, imageOf });
  }
  return [...sources.values()];
}

interface Context extends Upgrade {
  readonly matrix: SupportMatrix;
  readonly questions: ImageQueries | undefined;
  readonly cached: CachedPatches | undefined;
}

/** What can be pulled of one minor. */
interface Offer {
  readonly isGood: (version: Version) => boolean;
  readonly availability: (version: Version) => Promise<Availability>;
  /** What the factories list; undefined unless there is one and all responded. */
  readonly listed: readonly Version[] | undefined;
  /** Why a factory did not respond. */
  readonly problem: string | undefined;
}

async function offerOf({ latest }: TalosMinor, context: Context): Promise<Offer> {
  const { snapshot, request, matrix, questions } = context;
  const nodes = requestedNodes(snapshot, request).filter((node) => {
    const target = minorOf(desiredSystem(node, request).talosVersion ?? latest);
    return target !== minorOf(node.talosVersion) && target !== minorOf(latest);
  });
  const kubernetes = [...new Set(nodes.map(({ kubeletVersion }) => kubeletVersion))];
  const sources = installerSources(nodes, request, latest);
  const lists = questions === undefined ? [] : await factoryLists(sources, questions);
  const problem = lists.find((each) => each.kind === "unknown")?.reason;
  const listed = lists.flatMap((each) => (each.kind === "answer" ? each.value.listed : []));
  return {
    isGood: (version) => isGoodPatch(matrix, version, kubernetes),
    availability: async (version) =>
      questions === undefined ? "unknown" : availabilityOf(version, sources, questions),
    listed: lists.length > 0 && problem === undefined ? listed : undefined,
    problem,
  };
}

interface MinorChoice extends Pick<CachedPatches, "dropped"> {
  readonly version: Version;
  /** The newest patch in the release data. */
  readonly latest: Version;
  readonly origin: "cluster" | "cache" | "new";
  /** What would be chosen without the cache, if that is known to be available. */
  readonly newest: Version | undefined;
  readonly offer: Offer;
}

/** Empty if no patch is usable. The plan then has the release data's, and preflight checks report what is wrong. */
async function choosePatch(entry: TalosMinor, context: Context): Promise<readonly MinorChoice[]> {
  const { minor, latest } = entry;
  const offer = await offerOf(entry, context);
  const dropped = (context.cached?.dropped ?? []).filter((each) => minorOf(each.version) === minor);
  for (const { version, origin } of earlierChoices(entry, context)) {
    if (dropped.some((each) => each.version === version)) continue;
    const reason = offer.isGood(version) ? await offer.availability(version) : "bad";
    if (reason === "available" || reason === "unknown") {
      const isComparable = origin === "cache" && reason === "available" && offer.listed;
      const newest = isComparable ? await newestUsable(entry, offer) : undefined;
      return [{ version, latest, origin, newest, offer, dropped }];
    }
    dropped.push({ version, reason });
  }
  const version = await newestUsable(entry, offer, dropped);
  if (version === undefined) return [];
  const others = dropped.filter((each) => each.version !== version);
  return [{ version, latest, origin: "new", newest: version, offer, dropped: others }];
}

function earlierChoices(
  { minor, latest }: TalosMinor,
  { snapshot, state, cached }: Context,
): readonly Pick<MinorChoice, "version" | "origin">[] {
  const recorded = patchesOf(minor, state.patches);
  // A node on an old patch, such as one added from an old ISO, is no reason to install that patch on others.
  const installed = patchesOf(
    minor,
    snapshot.nodes.map(({ talosVersion }) => talosVersion),
  ).filter((version) => !isOlder(version, latest));
  return [
    ...[...recorded, ...installed].map((version) => ({ version, origin: "cluster" as const })),
    ...patchesOf(minor, cached?.patches ?? []).map((version) => ({
      version,
      origin: "cache" as const,
    })),
  ];
}

/** A patch beyond the release data must be known to be available, because a mirror may be filled from that data. */
async function newestUsable(
  { minor, latest }: TalosMinor,
  { isGood, availability, listed = [] }: Offer,
  dropped: CachedPatches["dropped"] = [],
): Promise<Version | undefined> {
  let isReachable = true;
  for (const version of patchesOf(minor, [...listed, ...withEarlierPatches(latest)]).filter(
    isGood,
  )) {
    const isBeyondData = isOlder(latest, version);
    if (isBeyondData && !isReachable) continue;
    const result = await availability(version);
    if (result === "available") return version;
    if (result !== "unknown") continue;
    if (!isBeyondData && !dropped.some((each) => each.version === version)) return version;
    isReachable = false;
  }
  return undefined;
}

function findingsOf(
  choices: readonly MinorChoice[],
  updated: string,
  cachePath: string,
): readonly Finding[] {
  const bundled = choices.filter(
    ({ version, latest, offer }) => !offer.listed && version === latest,
  );
  const problem = bundled.find(({ offer }) => offer.problem !== undefined)?.offer.problem;
  const versions = bundled.map(({ version }) => version);
  return [
    ...choices.flatMap(({ version, latest, origin, newest = version, offer, dropped }) => [
      ...dropped.map((each) => patchDropped(each, version)),
      ...(isOlder(version, newest) ? [patchKept(version, newest, cachePath)] : []),
      ...(origin !== "cluster" &&
      dropped.length === 0 &&
      isOlder(newest, latest) &&
      offer.isGood(latest)
        ? [patchOlder(version, latest)]
        : []),
    ]),
    ...(bundled.length === 0 ? [] : [patchesFromData(versions, { updated, problem })]),
  ];
}
