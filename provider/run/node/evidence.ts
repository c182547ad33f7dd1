import { basename, isAbsolute } from "node:path";
import { listStored } from "../../backup/archive/read-backups";
import { storeEvidence } from "../../backup/archive/store-evidence";
import { backupName, baseOfSnapshot, evidenceName, isEncrypted } from "../../backup/file-names";
import { cliCommand, placeholder } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import type { Placeholder } from "../../errors/message-parts";
import { reasonOf, type UpgradeError } from "../../errors/upgrade-error";
import { storesOf } from "../../model/backup-settings";
import { getOrCreate } from "../../model/memoize";
import type { Node } from "../../model/node";
import { timeOfDay } from "../../ports";
import { withinDeadline } from "../../ports/waiting";
import { jobCache, type RunState } from "../job/run-state";
import { collectEvidence } from "./collect-evidence";

const lookupMs = 10_000;

/** By node and boot. */
const attempts = jobCache(() => new Map<string, Promise<void>>());

/** Stores a node's logs and events with the backup, once per boot. Call it before any remedy. Never throws. */
export async function saveEvidence(run: RunState, node: string): Promise<void> {
  const { talos, clock, reporter } = run.ports;
  try {
    const known = [...run.snapshot.nodes, ...run.snapshot.unreadable, ...run.before.nodes];
    const found = known.find(({ name }) => name === node);
    if (found === undefined) return;
    const target = { name: node, address: run.addresses.of(found) };
    const boot = await withinDeadline(clock, lookupMs, talos.bootId(target.address)).then(
      (id) => id.slice(0, 8),
      () => "unreachable",
    );
    await getOrCreate(attempts(run), `${node} ${boot}`, () => save(run, target, boot));
  } catch (error) {
    reporter.warn(`${node}: cannot save its logs: ${reasonOf(error)}`);
  }
}

/** Appends the commands that show what this run has saved. */
export function withEvidence(run: Pick<RunState, "summary">, error: UpgradeError): UpgradeError {
  const advice = run.summary.savedLogs;
  if (advice.length === 0) return error;
  const { moreAdvice } = error.values;
  const commands = joinMessages(advice, "\n");
  return error.withAdvice(moreAdvice === undefined ? commands : msg`${moreAdvice}\n${commands}`);
}

async function save(
  run: RunState,
  node: Pick<Node, "name" | "address">,
  boot: string,
): Promise<void> {
  const { ports, request } = run;
  ports.reporter.emit({ kind: "status", node: node.name, text: "saving its logs" });
  const [text, base] = await Promise.all([collectEvidence(ports, node), findBackup(run)]);
  const locations = await storeEvidence(ports, {
    name: evidenceName(base, node.name, boot),
    text,
    directory: request.backupDirectory,
    storage: request.backupStorage,
  });
  // A bucket outlasts a CI job's disk.
  const location = locations.find(isInBucket) ?? locations.find(isAbsolute) ?? locations[0];
  if (location === undefined) return;
  const what = boot === "unreachable" ? "pods and events" : `logs (boot ${boot})`;
  const advice = msg`To see the saved ${what} of ${node.name}, which may contain secrets, ${readAdvice(run, location)}`;
  run.summary.noteSavedLogs(advice);
  // The run may be killed before it reports its error.
  ports.reporter.info(advice, "progress");
}

/** The base name of this run's backup, or else of the cluster's newest. */
async function findBackup(run: RunState): Promise<string> {
  const { ports, request, progress, clusterName } = run;
  const own = baseOfSnapshot(basename(progress.backup?.path ?? ""));
  if (own !== undefined) return own;
  const stores = storesOf({ directory: request.backupDirectory, storage: request.backupStorage });
  const listing = listStored(ports.backupStores, stores);
  const newest = (await withinDeadline(ports.clock, lookupMs, listing).catch(() => []))
    .flatMap((each) => (each.kind === "listed" ? each.backups : []))
    .find(({ manifest }) => manifest.cluster.uid === run.snapshot.clusterUid);
  const takenAt = run.unresolved.backupPoint?.at ?? timeOfDay(ports.clock);
  return newest?.base ?? backupName({ clusterName, revision: 0, takenAt });
}

function isInBucket(location: string): boolean {
  return location.startsWith("s3://");
}

function readAdvice({ request }: Pick<RunState, "request">, location: string): Message {
  const key: (string | Placeholder)[] = [];
  if (request.backupStorage.encryption?.passphrasePath !== undefined)
    key.push("--passphrase-file", placeholder("file"));
  else if (isEncrypted(location)) key.push("--identity", placeholder("key file"));
  if (isAbsolute(location) || isInBucket(location))
    return msg`run: ${cliCommand("read-backup", { words: [...key, location] })}`;
  const words = [...key, placeholder("downloaded file")];
  return msg`download ${location}, and run: ${cliCommand("read-backup", { words })}`;
}
