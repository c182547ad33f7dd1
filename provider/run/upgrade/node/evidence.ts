import { basename, isAbsolute } from "node:path";
import { findBackups } from "../../../backup/archive/find-backups";
import { storeEvidence } from "../../../backup/archive/store-evidence";
import { readClusterKey } from "../../../backup/encryption/cluster-key";
import { type Encrypt, openEncryption } from "../../../backup/encryption/encrypt";
import { backupName, baseOfSnapshot, evidenceName } from "../../../backup/file-names";
import { keyFlags } from "../../../backup/key-flags";
import { controlPlaneAddresses } from "../../../backup/subject";
import { cliCommand, placeholder } from "../../../errors/commands";
import { joinMessages, type Message, msg } from "../../../errors/message";
import { reasonOf, type UpgradeError } from "../../../errors/upgrade-error";
import { getOrCreate } from "../../../model/memoize";
import type { Node } from "../../../model/node";
import { timeOfDay } from "../../../ports";
import { withinDeadline } from "../../../ports/waiting";
import { jobCache, type RunState } from "../../job/run-state";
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

/** Appends the command that shows one of the logs that this run has saved: of the node that the error is about, if any. */
export function withEvidence(run: Pick<RunState, "summary">, error: UpgradeError): UpgradeError {
  const { savedLogs } = run.summary;
  const shown = savedLogs.find(({ node }) => node === error.values["node"]) ?? savedLogs[0];
  if (shown === undefined) return error;
  const nodes = new Set(savedLogs.map(({ node }) => node)).size;
  const lines = [
    msg`${error.values["moreAdvice"] ?? ""}`,
    nodes === 1 ? shown.advice : msg`Logs of ${nodes} nodes were saved. ${shown.advice}`,
  ];
  return error.withAdvice(
    joinMessages(
      lines.filter((line) => line !== ""),
      "\n",
    ),
  );
}

async function save(
  run: RunState,
  node: Pick<Node, "name" | "address">,
  boot: string,
): Promise<void> {
  const { ports, request } = run;
  ports.reporter.emit({ kind: "status", node: node.name, text: "saving its logs" });
  const [text, base, encrypt] = await Promise.all([
    collectEvidence(ports, node),
    findBackup(run),
    findEncrypt(run),
  ]);
  const locations = await storeEvidence(ports, {
    name: evidenceName(base, node.name, boot),
    text,
    encrypt,
    directory: request.backupDirectory,
    storage: request.backupStorage,
  });
  // A bucket outlasts a CI job's disk.
  const location = locations.find(isInBucket) ?? locations.find(isAbsolute) ?? locations[0];
  if (location === undefined) return;
  const what = boot === "unreachable" ? "pods and events" : "logs";
  const advice = msg`To see the ${what} of ${node.name}, which may contain secrets, ${readAdvice(run, location)}`;
  run.summary.savedLogs.push({ node: node.name, advice });
  // The run may be killed before it reports its error.
  ports.reporter.info(advice, "progress");
}

/** Logs are not redacted, so they are saved only with a key. */
async function findEncrypt({ ports, request, snapshot }: RunState): Promise<Encrypt> {
  const storage = request.backupStorage;
  const clusterKey =
    storage.encryption === undefined
      ? await readClusterKey(ports, controlPlaneAddresses(snapshot))
      : undefined;
  const encryption = await openEncryption(ports, storage, clusterKey);
  if (encryption === undefined) throw new Error("no control-plane node provides the cluster's key");
  return encryption.encrypt;
}

/** The base name of this run's backup, or else of the cluster's newest. */
async function findBackup(run: RunState): Promise<string> {
  const { ports, request, progress, clusterName } = run;
  const own = baseOfSnapshot(basename(progress.backup?.path ?? ""));
  if (own !== undefined) return own;
  const cluster = { uid: run.snapshot.clusterUid, talosAuthority: run.talosAuthority };
  const [newest] = (await findBackups(ports, { request, cluster, deadlineMs: lookupMs })).backups;
  const takenAt = run.unresolved.backupPoint?.at ?? timeOfDay(ports.clock);
  return newest?.base ?? backupName({ clusterName, revision: 0, takenAt });
}

function isInBucket(location: string): boolean {
  return location.startsWith("s3://");
}

function readAdvice({ request }: Pick<RunState, "request">, location: string): Message {
  const key = keyFlags(request);
  if (isAbsolute(location) || isInBucket(location))
    return msg`run: ${cliCommand("read-backup", { words: [...key, location] })}`;
  const words = [...key, placeholder("downloaded file")];
  return msg`download ${location}, and run: ${cliCommand("read-backup", { words })}`;
}
