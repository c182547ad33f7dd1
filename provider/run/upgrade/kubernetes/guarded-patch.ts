import { UpgradeError } from "../../../errors/upgrade-error";
import { imageEntries } from "../../../model/changes/kubernetes-images";
import { componentLocations, imagePatch, joinPatches } from "../../../model/configuration-patch";
import { type Fields, fieldsOf } from "../../../model/fields";
import { withValueAt } from "../../../model/managed-fields";
import type { ConfiguredComponent, KubernetesImages, Node } from "../../../model/node";
import { listed } from "../../../model/text";
import { configurationReader, documentReaderOf } from "../../../observe/configuration-reader";
import { differingFields } from "../../../observe/staged-configuration";
import type { CommandOptions, CommandResult, VersionedConfiguration } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { followNode, ownBootId } from "../../job/connection/follow-node";
import type { RunState } from "../../job/run-state";

interface Reading extends VersionedConfiguration {
  readonly address: string;
  readonly bootId: string;
}

interface Attempt {
  readonly node: Node;
  readonly images: KubernetesImages;
  readonly before: Reading;
  readonly options: CommandOptions;
}

const maxRestoreAttempts = 3;
const retryDelayMs = 5_000;

/**
 * Patches the images of a machine configuration once, and verifies that talosctl has changed nothing else.
 *
 * @throws UpgradeError CONFIGURATION_DAMAGED, CLUSTER_CALL_FAILED.
 */
export async function guardedPatch(
  run: RunState,
  node: Node,
  images: KubernetesImages,
  options: CommandOptions,
): Promise<CommandResult> {
  const before = await readActive(run, node);
  const attempt = { node, images, before, options };
  const result = await sendPatch(run, attempt);
  const after = await readActive(run, node);
  const changes = await findOtherChanges(run, attempt, after);
  if (changes.length === 0) return result;

  const values = { node: node.name, address: after.address, fields: listed(changes, 10) };
  const hasWritten = result.exitCode === 0 || hasImages(run, after, images);
  if (hasWritten && after.bootId === before.bootId && after.version === before.version + 1) {
    const outcome = (await restore(run, attempt, after)) ? "restored" : "not-restored";
    throw new UpgradeError("CONFIGURATION_DAMAGED", { values: { ...values, outcome } });
  }
  // Either writer may have removed a document, so nothing is restored and no other node is put at risk.
  const parse = documentReaderOf(run.ports.talos);
  if (parse(after.text).length < parse(before.text).length)
    throw new UpgradeError("CONFIGURATION_DAMAGED", {
      values: { ...values, outcome: "concurrent" },
    });
  run.ports.reporter.warn(
    `${node.name}: someone else wrote its machine configuration during the patch. These changes are kept: ${values.fields}.`,
  );
  return result;
}

function readActive({ ports }: RunState, { name: node, address }: Node): Promise<Reading> {
  const request = async (): Promise<Reading> => {
    const target = await followNode(ports, { node, address });
    const bootId = await ownBootId(ports.talos, target);
    const active = await ports.talos.versionedConfiguration(target.address);
    return { ...active, address: target.address, bootId };
  };
  return withRetry(ports, { node, what: "its machine configuration to be read", request });
}

/** A scheduled job must not repeat the damage, so the run after it patches a local copy and applies that. */
async function sendPatch(run: RunState, attempt: Attempt): Promise<CommandResult> {
  const { talosctl } = run.ports;
  const { before, options } = attempt;
  const hasFailed = run.unresolved.failure === "CONFIGURATION_DAMAGED";
  const patched = hasFailed ? await patchCopy(run, attempt) : undefined;
  return patched === undefined
    ? talosctl.patchConfiguration(before.address, patchOf(attempt), options)
    : talosctl.applyConfiguration(before.address, patched, options);
}

function patchCopy({ ports }: RunState, attempt: Attempt): Promise<string | undefined> {
  const { address, text } = attempt.before;
  return ports.talosctl.patchOffline(address, { text, patch: patchOf(attempt) }, attempt.options);
}

/** Sets the images in whichever documents the node has them. */
function patchOf({ node, images }: Attempt): string {
  return joinPatches(imageEntries(images).map(([name, image]) => imagePatch(node, name, image)));
}

/** The fields and kinds of documents that have changed, apart from the images. */
async function findOtherChanges(
  run: RunState,
  attempt: Attempt,
  after: Reading,
): Promise<readonly string[]> {
  const parse = documentReaderOf(run.ports.talos);
  const comparable = (text: string) => imageEntries(attempt.images).reduce(withImage, parse(text));
  const changesSince = (text: string) => differingFields(comparable(text), comparable(after.text));
  const changes = changesSince(attempt.before.text);
  if (changes.length === 0) return [];
  // talosctl encodes the whole configuration again: `1h` becomes `1h0m0s`, and empty fields come and go.
  const encoded = await patchCopy(run, attempt);
  return encoded === undefined ? changes : changesSince(encoded);
}

export function withImage(
  documents: readonly Fields[],
  [component, image]: readonly [ConfiguredComponent, string],
): readonly Fields[] {
  const { section, key, kind } = componentLocations[component];
  return documents.map((document) => {
    if (document["kind"] === kind) return { ...document, image };
    if ("kind" in document) return document;
    return fieldsOf(withValueAt(document, [`f:${section}`, `f:${key}`, "f:image"], image));
  });
}

function hasImages({ ports }: RunState, { text }: Reading, images: KubernetesImages): boolean {
  const { configuration } = configurationReader(ports.talos)(text);
  return imageEntries(images).every(([name, image]) => configuration.images[name] === image);
}

/** Returns whether the node has its previous configuration again. Gives up once someone else has written one. */
async function restore(
  run: RunState,
  { node, before, options }: Attempt,
  damaged: Reading,
): Promise<boolean> {
  const { talos, talosctl, clock } = run.ports;
  const parse = documentReaderOf(talos);
  // The patch may have taken down the only API server, and with it the Lease.
  const unguarded = { ...options, withoutLease: true };
  for (let attempts = 0; ; attempts += 1) {
    const { address, text } = await readActive(run, node).catch(() => damaged);
    if (text !== damaged.text) return differingFields(parse(before.text), parse(text)).length === 0;
    if (attempts === maxRestoreAttempts) return false;
    const { exitCode } = await talosctl.applyConfiguration(address, before.text, unguarded);
    if (exitCode !== 0) await clock.sleep(retryDelayMs);
  }
}
