import { imageEntries } from "../../../model/changes/kubernetes-images";
import { imagePatch, joinPatches } from "../../../model/configuration-patch";
import { shortDigest } from "../../../model/configuration-rollout";
import { describeFields, type KubernetesImages, type Node } from "../../../model/node";
import {
  configurationReader,
  readStaged,
  documentReaderOf,
} from "../../../observe/configuration-reader";
import { digestConfiguration, differingFields } from "../../../observe/staged-configuration";
import type { CommandOptions } from "../../../ports";
import { callFailedError, withRetry } from "../../../verify/wait-for";
import { followNode, ownBootId } from "../../job/connection/follow-node";
import type { RunState } from "../../job/run-state";
import { withImage } from "./guarded-patch";

const commandMs = 60_000;
const maxAttempts = 3;
const retryDelayMs = 5_000;

type LeaseOption = Pick<CommandOptions, "withoutLease">;

/** The machine configurations of a node. The texts are secret. */
interface Configurations {
  readonly node: string;
  readonly address: string;
  readonly active: string;
  /** Undefined if nothing is staged. */
  readonly staged:
    { readonly text: string; readonly facts: NonNullable<Node["staged"]> } | undefined;
}

/**
 * Does work that writes the active machine configuration of these nodes, which discards a staged one. Then stages that
 * again, with the Kubernetes images that the work has set. The run record names the nodes in between.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST, and those of the work.
 */
export async function keepingStaged<Result>(
  run: RunState,
  nodes: readonly Node[],
  work: () => Promise<Result>,
  options: LeaseOption = {},
): Promise<Result> {
  const candidates = nodes.filter(({ staged }) => staged !== undefined);
  const before = await Promise.all(candidates.map((node) => readConfigurations(run, node)));
  for (const { node, staged } of before)
    if (staged !== undefined)
      run.record.note({ kind: "restaging", node, digest: digestOf(staged.text) });
  let result: Result;
  try {
    result = await work();
  } catch (error) {
    // The next run stages what is still in the record, so this failure must not replace the first.
    for (const each of before) await restage(run, each, options).catch(() => undefined);
    throw error;
  }
  for (const each of before) await restage(run, each, options);
  return result;
}

/** Needs only the Talos API, and follows a node that has moved. Throws UpgradeError CLUSTER_CALL_FAILED. */
export function readConfigurations(
  { ports }: RunState,
  { name: node, address: known }: Pick<Node, "name" | "address">,
): Promise<Configurations & { readonly bootId: string }> {
  const { talos } = ports;
  const request = async () => {
    const target = await followNode(ports, { node, address: known });
    const { address } = target;
    // Another node may have taken the address.
    const bootId = await ownBootId(talos, target);
    const active = await talos.machineConfiguration(address);
    const persistent = (await talos.persistentConfiguration(address)) ?? active;
    const facts = readStaged(talos, { active, persistent }).staged;
    return { node, address, bootId, active, staged: facts && { text: persistent, facts } };
  };
  return withRetry(ports, { node, what: "its machine configuration to be read", request });
}

/**
 * Stages what `before` had staged, unless the node has a staged configuration.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export async function restage(
  run: RunState,
  before: Configurations,
  options: LeaseOption = {},
): Promise<void> {
  const { node, address, staged } = before;
  if (staged === undefined) return;
  const { talos, talosctl, clock, reporter } = run.ports;
  const fields = describeFields(staged.facts);
  const commandOptions = { ...options, deadlineMs: commandMs };
  for (let attempt = 1; attempt <= maxAttempts; attempt += 1) {
    const now = await readConfigurations(run, { name: node, address });
    if (now.staged !== undefined) return noteRestaged(run, node, now.staged.text);
    const patch = patchFor(run, staged.text, changedImages(run, before.active, now.active));
    const text =
      patch === ""
        ? staged.text
        : await talosctl.patchOffline(now.address, { text: staged.text, patch }, commandOptions);
    // It has only set the versions of this upgrade, or a reboot has activated it.
    const isActive = (persistent: string): boolean =>
      readStaged(talos, { active: now.active, persistent }).staged === undefined;
    if (text !== undefined && isActive(text)) return noteRestaged(run, node, text);
    const result =
      text === undefined
        ? undefined
        : await talosctl.stageConfiguration(now.address, text, commandOptions);
    if (result?.exitCode === 0) {
      reporter.info(`${node}: staged its change of ${fields} again`, "progress");
      const stored = await readConfigurations(run, { name: node, address: now.address });
      return noteRestaged(run, node, stored.staged?.text ?? stored.active);
    }
    await clock.sleep(retryDelayMs);
  }
  // talosctl's output may quote the configuration.
  throw callFailedError(
    `${node} did not accept its staged change of ${fields} again. The backup has it`,
  );
}

/** Ends the entry of the run record. A hold of the previous text then applies to this one too. */
export function noteRestaged(run: RunState, node: string, text: string): void {
  run.progress.restaged.set(node, digestConfiguration(text));
  run.record.note({ kind: "restaged", node, digest: digestOf(text) });
}

/** Whether two machine configurations are equal apart from their Kubernetes images. */
export function differsOnlyInImages({ ports }: RunState, left: string, right: string): boolean {
  const parse = documentReaderOf(ports.talos);
  const read = configurationReader(ports.talos);
  const images = { ...read(left).configuration.images, ...read(right).configuration.images };
  const comparable = (text: string) => imageEntries(images).reduce(withImage, parse(text));
  return differingFields(comparable(left), comparable(right)).length === 0;
}

function digestOf(text: string): string {
  return shortDigest(digestConfiguration(text));
}

function changedImages({ ports }: RunState, before: string, after: string): KubernetesImages {
  const read = configurationReader(ports.talos);
  const previous = read(before).configuration.images;
  return Object.fromEntries(
    imageEntries(read(after).configuration.images).filter(
      ([component, image]) => previous[component] !== image,
    ),
  );
}

/** The staged configuration may have a component in another document than the active one. */
function patchFor({ ports }: RunState, text: string, images: KubernetesImages): string {
  const staged = configurationReader(ports.talos)(text);
  return joinPatches(imageEntries(images).map(([name, image]) => imagePatch(staged, name, image)));
}
