import { UpgradeError } from "../../../errors/upgrade-error";
import type { FallbackKind } from "../../../model/fallback";
import { afterReplacement, extensionsWithout, schematicIn } from "../../../model/images";
import type { Node } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import type { Version } from "../../../model/version";
import { isSameUuid } from "../../../observe/identity";
import { isPortError, PortError, type Ports, type TalosApi, unlessPortError } from "../../../ports";
import { type PollResult, withRetry } from "../../../verify/wait-for";
import type { ExpectedSystem } from "../owners/turns";
import type { RunState } from "../run-state";

/**
 * Updates the change to the address at which its node responds with its own name. DHCP may assign a new one on reboot,
 * which Kubernetes lists once the kubelet is back. If the node is not found, the change is returned as is.
 */
export async function followNode<Change extends NodeAddress>(
  ports: Pick<Ports, "kubernetes" | "talos">,
  change: Change,
): Promise<Change> {
  if (await respondsAt(ports.talos, change.address, change.node)) return change;
  const address = await findListedAddress(ports, change);
  return address === undefined ? change : { ...change, address };
}

/** Call after `target.address` has failed. It is not tried again if Kubernetes lists no other address. */
async function findListedAddress(
  { kubernetes, talos }: Pick<Ports, "kubernetes" | "talos">,
  target: NodeAddress,
): Promise<string | undefined> {
  const nodes = await unlessPortError(kubernetes.nodes(target.node));
  const listed = nodes?.find(({ name }) => name === target.node)?.addresses ?? [];
  if (listed.every((address) => address === target.address)) return undefined;
  for (const address of listed) {
    if (await respondsAt(talos, address, target.node)) return address;
  }
  return undefined;
}

async function respondsAt(
  talos: Pick<TalosApi, "nodename">,
  address: string,
  node: string,
): Promise<boolean> {
  return (await unlessPortError(talos.nodename(address))) === node;
}

type NodeAddress = Pick<UpgradeNode, "node" | "address">;

/** A machine's UUID, and the names of all nodes that the cluster had, because some machines share a UUID. */
interface Machine {
  readonly systemUuid: string;
  readonly names: readonly string[];
}

/** The machine's new node name, if it changed with the reboot. */
export async function newNameAt(
  talos: Pick<TalosApi, "nodename" | "systemUuid">,
  target: NodeAddress,
  { systemUuid, names }: Machine,
): Promise<string | undefined> {
  const otherNode = await otherNodeAt(talos, target);
  if (otherNode === undefined || names.includes(otherNode)) return undefined;
  const seen = await unlessPortError(talos.systemUuid(target.address));
  return isSameUuid(systemUuid, seen ?? "") ? otherNode : undefined;
}

/** Updates the change to the address of a newly named Node with the same machine UUID, if there is one. */
export async function followMachine(
  { kubernetes }: Pick<Ports, "kubernetes">,
  change: UpgradeNode,
  { systemUuid, names }: Machine,
): Promise<UpgradeNode> {
  const nodes = (await unlessPortError(kubernetes.nodes(undefined, "watch"))) ?? [];
  const found = nodes.find(
    (node) => !names.includes(node.name) && isSameUuid(systemUuid, node.systemUuid),
  );
  return { ...change, address: found?.addresses[0] ?? change.address };
}

/**
 * The name of a different node that responds at this address, because two machines share it or it belongs to a load
 * balancer. Undefined if the node itself responds, or no name can be read.
 */
export async function otherNodeAt(
  talos: Pick<TalosApi, "nodename">,
  { node, address }: NodeAddress,
): Promise<string | undefined> {
  const name = await unlessPortError(talos.nodename(address));
  return name === node ? undefined : name;
}

/** The node's boot id. Throws PortError if it is unreachable or a different node responds. */
export function ownBootId(
  talos: Pick<TalosApi, "nodename" | "bootId">,
  target: NodeAddress,
): Promise<string> {
  return readOwn(talos, target, (address) => talos.bootId(address));
}

/** Reads from the node, at its new address if it has moved. Throws PortError if it is not found there either. */
export async function readFromNode<Result>(
  ports: Pick<Ports, "kubernetes" | "talos">,
  target: NodeAddress,
  read: (address: string) => Promise<Result>,
): Promise<Result> {
  try {
    return await readOwn(ports.talos, target, read);
  } catch (error) {
    if (!isPortError(error)) throw error;
    const address = await findListedAddress(ports, target);
    if (address === undefined) throw error;
    return read(address);
  }
}

async function readOwn<Result>(
  talos: Pick<TalosApi, "nodename">,
  target: NodeAddress,
  read: (address: string) => Promise<Result>,
): Promise<Result> {
  const [result, otherNode] = await Promise.all([read(target.address), otherNodeAt(talos, target)]);
  if (otherNode === undefined) return result;
  const message = `${otherNode} responds at ${target.address}, the address of ${target.node}`;
  throw new PortError({ kind: "other", message });
}

/** `ownBootId` with retries, so that one failed call does not waste a drain. Throws CLUSTER_CALL_FAILED. */
export function bootIdWithRetry(
  ports: Pick<Ports, "talos" | "clock" | "reporter">,
  target: NodeAddress,
): Promise<string> {
  const request = () => ownBootId(ports.talos, target);
  return withRetry(ports, { node: target.node, what: "its boot id to be read", request });
}

/** A node that has rebooted since its upgrade was requested. */
interface NewBoot {
  readonly change: UpgradeNode;
  readonly expected: ExpectedSystem;
  readonly bootId: string;
  /** What talosctl reported, if the installation failed before the reboot. */
  readonly installError?: string | undefined;
}

interface System {
  readonly version: Version;
  readonly schematic: string | undefined;
  readonly extensions: readonly string[];
}

/**
 * Checks that a rebooted node runs the requested system, and fails with the kind of fallback if not. Throws PortError
 * while the node is unreachable.
 */
export async function checkBoot(
  talos: Pick<TalosApi, "machineStatus" | "version" | "extensions">,
  boot: NewBoot,
): Promise<PollResult<undefined>> {
  const { address } = boot.change;
  const { stage } = await talos.machineStatus(address);
  if (stage === "maintenance") return { kind: "failed", error: inMaintenance(boot) };
  const runs = await readSystem(talos, address);
  if (hasOldSystem(runs, boot)) return { kind: "failed", error: fellBack(runs, boot) };
  const difference = differenceOf(runs, boot);
  if (difference === undefined) return { kind: "passed", value: undefined };
  // The list of extensions is incomplete until the boot has finished.
  if (stage === "booting")
    return { kind: "waiting", reason: `it is booting, and ${difference.found}` };
  return { kind: "failed", error: different(difference, boot) };
}

export async function readSystem(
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

/** The old slot is recognized by its version, or by its schematic if the version does not change. */
export function hasOldSystem(
  runs: Omit<System, "extensions">,
  { change, expected }: Pick<NewBoot, "change" | "expected">,
): boolean {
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
  if (lost.length === 0) return undefined;
  return { kind: "lost-extensions", found: `it has lost ${lost.join(", ")}` };
}

function inMaintenance({ change: { node, image, to }, bootId }: NewBoot): UpgradeError {
  const reason = "its stage is maintenance";
  const values = { node, image, to, bootId, kind: "maintenance", reason };
  return new UpgradeError("NODE_IN_MAINTENANCE", { values });
}

function fellBack(runs: System, { change, bootId, installError }: NewBoot): UpgradeError {
  const { node, image, to } = change;
  const values = { node, image, to, bootId, kind: "old-slot", runs: runs.version };
  const failure =
    installError === undefined ? undefined : { cause: "install", outcome: installError };
  return new UpgradeError("NODE_FELL_BACK", { values: { ...values, ...failure } });
}

function different({ kind, found }: Difference, boot: NewBoot): UpgradeError {
  const { node, image, to } = boot.change;
  const values = { node, image, to, bootId: boot.bootId, kind, found };
  return new UpgradeError("NODE_CAME_BACK_DIFFERENT", { values });
}

/** What a node must have after its upgrade: its current extensions, and those that an earlier upgrade lost. */
export function expectedSystem(
  { extensions, schematic }: Pick<Node, "extensions" | "schematic">,
  {
    lostExtensions = [],
    replacedExtensions,
  }: Pick<UpgradeNode, "lostExtensions" | "replacedExtensions">,
): ExpectedSystem {
  const names = [...extensions.map(({ name }) => name), ...lostExtensions];
  return {
    extensions: [...new Set(names.map((name) => afterReplacement(name, replacedExtensions)))],
    schematic: schematic?.id,
  };
}

/** Looks for a node that may have moved, and returns its address. All readers use that from now on. */
export async function locateNode(
  run: RunState,
  node: Pick<Node, "name" | "address">,
): Promise<string> {
  const known = run.addresses.of(node);
  const { address } = await followNode(run.ports, { node: node.name, address: known });
  if (address !== known) run.addresses.noteFound(node, address);
  return address;
}
