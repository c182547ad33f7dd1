import { text } from "node:stream/consumers";
import { join } from "node:path";
import { request, type IncomingMessage } from "node:http";
import { messageOf } from "../../errors/message-of";
import type { Clock } from "../../ports";
import { type ChildResult, runChild } from "../../adapters/system/run-child";
import type { RestoreResult, RestoreTask } from "../ports";
import { fieldsOf, parseJson, textIn } from "../../model/fields";

/** Paths of the binaries that a restore needs. */
export interface EtcdBinaries {
  readonly etcd: string;
  readonly etcdutl: string;
}

/** Both have mode 0700. */
interface RestoreDirectories {
  /** For the restored database, which needs as much space as the snapshot. */
  readonly data: string;
  /** For etcd's sockets, whose paths are limited to 104 characters. */
  readonly sockets: string;
}

/** etcd requires a port in every address, and names the socket file in its working directory `host:port`. */
const clients = "localhost:1";
const peers = "localhost:2";
const pollIntervalMs = 50;

/** Errors caused by a lack of local resources. */
const outOfResources =
  /no space left on device|disk quota exceeded|cannot allocate memory|too many open files/i;

/**
 * Restores a snapshot with etcdutl, starts etcd on it, and counts its keys. That etcd serves every Secret of the
 * cluster without authentication, so it listens only on Unix sockets in a private directory.
 */
export async function restoreSnapshot(
  { etcd, etcdutl }: EtcdBinaries,
  task: RestoreTask,
  { directories, clock }: { readonly directories: RestoreDirectories; readonly clock: Clock },
): Promise<RestoreResult> {
  const startedAt = clock.now();
  const remainingMs = (): number => Math.max(1, startedAt + task.deadlineMs - clock.now());
  const failed = (reason: string): RestoreResult => {
    const isOver = task.signal?.aborted === true || remainingMs() <= 1;
    return { kind: isOver || outOfResources.test(reason) ? "untried" : "failed", reason };
  };
  const run = (path: string, given: readonly string[]): RunningProcess =>
    runProcess({
      path,
      arguments: given,
      directory: directories.sockets,
      secretsDirectory: directories.data,
      deadlineMs: remainingMs(),
      signal: task.signal,
    });
  const data = join(directories.data, "data");
  const restore = run(etcdutl, [...["snapshot", "restore", task.path], ...membership(data)]);
  const failure = await restore.ended;
  if (failure !== undefined) return failed(`etcdutl failed to restore it: ${failure}`);
  const server = run(etcd, [
    ...membership(data),
    ...[
      "--listen-client-urls",
      `unix://${clients}`,
      "--advertise-client-urls",
      `unix://${clients}`,
    ],
    ...["--listen-peer-urls", `unix://${peers}`, "--log-level", "error"],
    // The data is deleted afterwards.
    "--unsafe-no-fsync",
  ]);
  try {
    const socket = join(directories.sockets, clients);
    const problem = await untilHealthy(server, { socket, clock, remainingMs });
    if (problem !== undefined)
      return failed(`etcd failed to start on the restored data: ${problem}`);
    const counted = await countKeys(socket, task);
    return { kind: "restored", content: { ...counted, durationMs: clock.now() - startedAt } };
  } catch (error) {
    return failed(messageOf(error));
  } finally {
    await server.end();
  }
}

function membership(data: string): readonly string[] {
  return [
    ...["--data-dir", data, "--name", "restored"],
    ...["--initial-cluster", `restored=unix://${peers}`],
    ...["--initial-advertise-peer-urls", `unix://${peers}`],
  ];
}

interface Wait {
  readonly socket: string;
  readonly clock: Clock;
  /** Milliseconds until the deadline, at least 1. */
  readonly remainingMs: () => number;
}

/** Returns undefined once etcd is healthy, or the reason why it is not. */
async function untilHealthy(
  { ended }: RunningProcess,
  { socket, clock, remainingMs }: Wait,
): Promise<string | undefined> {
  let end: { readonly reason: string } | undefined;
  void ended.then((reason) => {
    end = { reason: reason ?? "it exited unexpectedly" };
  });
  while (remainingMs() > 1) {
    const response = await requestEtcd(socket, "/health").catch(() => undefined);
    if (fieldsOf(response)["health"] === "true") return undefined;
    if (end !== undefined) return end.reason;
    await clock.sleep(pollIntervalMs);
  }
  return "it did not become healthy in time";
}

/** A zero byte means the lowest key, and as `range_end` no upper bound (etcd v3.6 api/etcdserverpb/rpc.proto). */
const everything = { from: Buffer.from([0]), to: Buffer.from([0]) };

/** Counts all keys at a revision, and those with each prefix. Rejects if etcd returns an error. */
export async function countKeys(
  socket: string,
  { revision, prefixes }: { readonly revision: number; readonly prefixes: readonly string[] },
): Promise<{ readonly keys: number; readonly counts: Readonly<Record<string, number>> }> {
  const count = (range: { readonly from: Buffer; readonly to: Buffer }): Promise<number> =>
    countRange(socket, { ...range, revision });
  const counts = await Promise.all(
    prefixes.map(async (prefix) => [prefix, await count(rangeOf(prefix))] as const),
  );
  return { keys: await count(everything), counts: Object.fromEntries(counts) };
}

async function countRange(
  socket: string,
  range: { readonly from: Buffer; readonly to: Buffer; readonly revision: number },
): Promise<number> {
  const response = await requestEtcd(socket, "/v3/kv/range", {
    key: range.from.toString("base64"),
    range_end: range.to.toString("base64"),
    revision: String(range.revision),
    count_only: true,
  });
  const { header, count, message } = fieldsOf(response);
  if (header === undefined)
    throw new Error(`etcd failed to count the keys: ${textIn(message) ?? "no reason given"}`);
  // etcd omits a count of zero.
  return Number(count ?? "0");
}

/** The range ends at the prefix with its last byte incremented. In UTF-8 that byte is never 0xff. */
function rangeOf(prefix: string): { from: Buffer; to: Buffer } {
  const from = Buffer.from(prefix);
  const to = Buffer.from(from);
  to.writeUInt8(to.readUInt8(to.length - 1) + 1, to.length - 1);
  return { from, to };
}

/** Requests only return counts, so they are quick. */
const callTimeoutMs = 10_000;

/** Calls etcd's JSON gateway over a Unix socket. Rejects unless the response is JSON. */
export async function requestEtcd(socket: string, path: string, body?: object): Promise<unknown> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const method = body === undefined ? "GET" : "POST";
    const headers = { "content-type": "application/json" };
    const outgoing = request({ socketPath: socket, path, method, timeout: callTimeoutMs, headers });
    outgoing.on("timeout", () => outgoing.destroy(new Error("the request to etcd timed out")));
    outgoing.on("response", resolve).on("error", reject);
    outgoing.end(body === undefined ? undefined : JSON.stringify(body));
  });
  const result = parseJson(await text(response));
  if (result === undefined) throw new Error(`etcd returned HTTP ${String(response.statusCode)}`);
  return result;
}

/** A child process that must exit when this process does. */
export interface ProcessTask {
  readonly path: string;
  readonly arguments: readonly string[];
  /** Working directory. */
  readonly directory: string;
  /** Removed if this process is killed while the child runs. */
  readonly secretsDirectory: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

interface RunningProcess {
  /** The reason for a failure. Undefined if it exited successfully or was stopped by `end`. */
  readonly ended: Promise<string | undefined>;
  /** Stops the process and waits for it to exit. */
  end(): Promise<void>;
}

/** Starts a supervised process with an empty environment. */
export function runProcess(task: ProcessTask): RunningProcess {
  const { path, arguments: given, directory, secretsDirectory, deadlineMs, signal } = task;
  const controller = new AbortController();
  const command = { path, arguments: given, environment: {}, directory };
  const child = runChild(
    { ...command, supervision: { secretsDirectory } },
    {
      deadlineMs,
      graceMs: 2_000,
      signal: AbortSignal.any([controller.signal, ...(signal === undefined ? [] : [signal])]),
    },
  );
  const ended = child.then((end) => (controller.signal.aborted ? undefined : failureOf(end, task)));
  return {
    ended,
    end: async () => {
      controller.abort();
      await ended;
    },
  };
}

function failureOf(end: ChildResult, { deadlineMs, signal }: ProcessTask): string | undefined {
  if (end.notStarted !== undefined) return `it could not be started: ${end.notStarted}`;
  if (end.exitCode === 0) return undefined;
  if (end.timedOut) return `it timed out after ${String(Math.round(deadlineMs / 1000))} s`;
  if (signal?.aborted === true) return "it was stopped";
  return errorLine(end.stderr) ?? `it exited with code ${String(end.exitCode)}`;
}

const maxReasonLength = 500;

/** etcd and etcdutl print the error on their last line, except for a panic, which is followed by a stack trace. */
function errorLine(stderr: string): string | undefined {
  const panic = /^panic: .+/m.exec(stderr)?.[0];
  const last = panic ?? stderr.trim().split("\n").at(-1)?.trim() ?? "";
  return last === "" ? undefined : last.slice(0, maxReasonLength);
}
