import type { UpgradeNode } from "../../model/plan";
import { PortError, type Ports, type TalosApi } from "../../ports";
import { isSameUuid } from "../../observe/identity";
import { UpgradeError } from "../../errors/upgrade-error";
import type { FallbackKind } from "../../model/fallback";
import { afterReplacement, extensionsWithout, schematicIn } from "../../model/images";
import type { Node } from "../../model/node";
import type { Request } from "../../model/request";
import type { Version } from "../../model/version";
import { type Look, withRetry } from "../../verify/wait-for";

/**
 * The change at the address where its node answers by its own name: DHCP may have moved it with the reboot,
 * which Kubernetes tells once kubelet is back. Where it answers nowhere, the change stays as it is.
 */
export async function followNode(
  { kubernetes, talos }: Pick<Ports, "kubernetes" | "talos">,
  change: UpgradeNode,
): Promise<UpgradeNode> {
  if (await answersAt(talos, change.address, change.node)) return change;
  for (const address of await addressesOf(kubernetes, change.node)) {
    if (await answersAt(talos, address, change.node)) return { ...change, address };
  }
  return change;
}

async function addressesOf(
  kubernetes: Pick<Ports["kubernetes"], "nodes">,
  node: string,
): Promise<readonly string[]> {
  const nodes = await unlessSilent(kubernetes.nodes());
  return nodes?.find(({ name }) => name === node)?.addresses ?? [];
}

async function answersAt(
  talos: Pick<TalosApi, "nodename">,
  address: string,
  node: string,
): Promise<boolean> {
  return (await unlessSilent(talos.nodename(address))) === node;
}

async function unlessSilent<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof PortError) return undefined;
    throw error;
  }
}

type Place = Pick<UpgradeNode, "node" | "address">;

/** A machine, and the names of all nodes that the cluster had with it: some machines share a UUID. */
interface Machine {
  readonly systemUuid: string;
  readonly names: readonly string[];
}

/** The machine's new name, where it got one with its reboot; else undefined. */
export async function newNameAt(
  talos: Pick<TalosApi, "nodename" | "systemUuid">,
  place: Place,
  { systemUuid, names }: Machine,
): Promise<string | undefined> {
  const stranger = await strangerAt(talos, place);
  if (stranger === undefined || names.includes(stranger)) return undefined;
  const seen = await unlessSilent(talos.systemUuid(place.address));
  return isSameUuid(systemUuid, seen ?? "") ? stranger : undefined;
}

/**
 * The change at the address that a Node of another name tells for its machine. Where there is none, the
 * change stays as it is.
 */
export async function followMachine(
  { kubernetes }: Pick<Ports, "kubernetes">,
  change: UpgradeNode,
  { systemUuid, names }: Machine,
): Promise<UpgradeNode> {
  const nodes = (await unlessSilent(kubernetes.nodes())) ?? [];
  const found = nodes.find(
    (node) => !names.includes(node.name) && isSameUuid(systemUuid, node.systemUuid),
  );
  return { ...change, address: found?.addresses[0] ?? change.address };
}

/**
 * The name of another node that answers at this one's address: two machines have one address, or it is a load
 * balancer's. Undefined where the node itself answers, or none tells its name.
 */
export async function strangerAt(
  talos: Pick<TalosApi, "nodename">,
  { node, address }: Place,
): Promise<string | undefined> {
  try {
    const name = await talos.nodename(address);
    return name === node ? undefined : name;
  } catch (error) {
    if (error instanceof PortError) return undefined;
    throw error;
  }
}

/** The boot in which the node is. Throws PortError where it does not answer, or another one does. */
export async function ownBootId(
  talos: Pick<TalosApi, "nodename" | "bootId">,
  place: Place,
): Promise<string> {
  const [bootId, stranger] = await Promise.all([
    talos.bootId(place.address),
    strangerAt(talos, place),
  ]);
  if (stranger === undefined) return bootId;
  const message = `${stranger} answers at ${place.address}, the address of ${place.node}`;
  throw new PortError({ kind: "other", message });
}

/**
 * The same for a drained node: one failed call must not waste the drain. Throws UpgradeError
 * CLUSTER_CALL_FAILED.
 */
export function patientBootId(
  ports: Pick<Ports, "talos" | "clock" | "reporter">,
  place: Place,
): Promise<string> {
  const ask = () => ownBootId(ports.talos, place);
  return withRetry(ports, { node: place.node, what: "it to tell its boot", ask });
}

/** What a node must not lose by its upgrade. */
export interface ExpectedSystem {
  /** Names of the system extensions that it ran before. */
  readonly extensions: readonly string[];
  /** The schematic that it ran before. */
  readonly schematic: string | undefined;
  /** The request allows `generic-image`. */
  readonly extensionsMayGo: boolean;
}

/** A node in a boot that is not the one in which it was told to upgrade. */
interface NewBoot {
  readonly change: UpgradeNode;
  readonly expected: ExpectedSystem;
  readonly bootId: string;
}

interface System {
  readonly version: Version;
  readonly schematic: string | undefined;
  readonly extensions: readonly string[];
}

/**
 * Whether a node that has booted again runs what it was given: hopeless with the kind of fallback when it
 * does not. Throws PortError while it does not answer yet.
 */
export async function judgeBoot(
  talos: Pick<TalosApi, "machineStatus" | "version" | "extensions">,
  boot: NewBoot,
): Promise<Look<undefined>> {
  const { address } = boot.change;
  const { stage } = await talos.machineStatus(address);
  if (stage === "maintenance") return { kind: "hopeless", error: inMaintenance(boot) };
  const runs = await readSystem(talos, address);
  if (hasOldSystem(runs, boot)) return { kind: "hopeless", error: fellBack(runs, boot) };
  const difference = differenceOf(runs, boot);
  if (difference === undefined) return { kind: "passed", value: undefined };
  // What it tells of its extensions is complete when it has booted.
  if (stage === "booting")
    return { kind: "waiting", reason: `it is booting, and ${difference.found}` };
  return { kind: "hopeless", error: different(difference, boot) };
}

async function readSystem(
  talos: Pick<TalosApi, "version" | "extensions">,
  address: string,
): Promise<System> {
  const [{ talosVersion }, all] = await Promise.all([
    talos.version(address),
    talos.extensions(address),
  ]);
  const schematic = all.find(({ name }) => name === "schematic")?.version;
  const extensions = all.map(({ name }) => name).filter((name) => name !== "schematic");
  return { version: talosVersion, schematic, extensions };
}

/** The old slot differs from the new one in what was to be changed: the version, or in its absence the schematic. */
function hasOldSystem(runs: System, { change, expected }: NewBoot): boolean {
  if (change.from !== change.to) return runs.version === change.from;
  const requested = schematicIn(change.image);
  const isOther = requested !== undefined && requested !== expected.schematic;
  return isOther && runs.version === change.from && runs.schematic === expected.schematic;
}

interface Difference {
  readonly kind: Extract<FallbackKind, "other-schematic" | "lost-extensions">;
  readonly found: string;
}

function differenceOf(runs: System, { change, expected }: NewBoot): Difference | undefined {
  if (runs.version !== change.to) {
    return { kind: "other-schematic", found: `it runs Talos ${runs.version}` };
  }
  const requested = schematicIn(change.image);
  if (requested !== undefined && requested !== runs.schematic) {
    const found = `it runs schematic ${runs.schematic ?? "none"}, not ${requested}`;
    return { kind: "other-schematic", found };
  }
  const lost = extensionsWithout(expected.extensions, runs.extensions);
  if (expected.extensionsMayGo || lost.length === 0) return undefined;
  return { kind: "lost-extensions", found: `it has lost ${lost.join(", ")}` };
}

function inMaintenance({ change: { node, image, to }, bootId }: NewBoot): UpgradeError {
  const reason = "its stage is maintenance";
  const values = { node, image, to, bootId, kind: "maintenance", reason };
  return new UpgradeError("NODE_IN_MAINTENANCE", { values });
}

function fellBack(runs: System, { change: { node, image, to }, bootId }: NewBoot): UpgradeError {
  const values = { node, image, to, bootId, kind: "old-slot", runs: runs.version };
  return new UpgradeError("NODE_FELL_BACK", { values });
}

function different({ kind, found }: Difference, boot: NewBoot): UpgradeError {
  const { node, image, to } = boot.change;
  const values = { node, image, to, bootId: boot.bootId, kind, found };
  return new UpgradeError("NODE_CAME_BACK_DIFFERENT", { values });
}

/**
 * What a node must still have after its upgrade: what it runs, and what an earlier upgrade lost and this one
 * brings back.
 */
export function expectedSystem(
  { extensions, schematic }: Pick<Node, "extensions" | "schematic">,
  {
    owedExtensions = [],
    replacedExtensions,
  }: Pick<UpgradeNode, "owedExtensions" | "replacedExtensions">,
  { allow }: Pick<Request, "allow">,
): ExpectedSystem {
  const names = [...extensions.map(({ name }) => name), ...owedExtensions];
  return {
    extensions: [...new Set(names.map((name) => afterReplacement(name, replacedExtensions)))],
    schematic: schematic?.id,
    extensionsMayGo: allow.includes("generic-image"),
  };
}
