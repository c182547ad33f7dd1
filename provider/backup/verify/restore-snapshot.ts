import { join } from "node:path";
import { request } from "node:http";
import type { Clock } from "../../ports";
import { type ChildEnd, runChild } from "../../adapters/system/run-child";
import type { RestoreResult, RestoreTask } from "../ports";

/** Paths of the programs that a restore needs. */
export interface EtcdPrograms {
  readonly etcd: string;
  readonly etcdutl: string;
}

/** Both of mode 0700. */
interface RestoreFolders {
  /** For the restored database: needs as much room as the snapshot. */
  readonly data: string;
  /** For etcd's sockets, whose paths may have 104 characters at most. */
  readonly sockets: string;
}

/** etcd wants a port in every address, and uses host and port as the name of a socket file in its working directory. */
const clients = "localhost:1";
const peers = "localhost:2";
const lookMs = 50;

/** Words of programs that lack space or memory here. */
const noRoom =
  /no space left on device|disk quota exceeded|cannot allocate memory|too many open files/i;

/**
 * Restores a snapshot with etcdutl, lets etcd serve it, and counts its keys. etcd serves every Secret of the cluster
 * without authentication, so it listens only on socket files in a private folder.
 */
export async function restoreSnapshot(
  { etcd, etcdutl }: EtcdPrograms,
  task: RestoreTask,
  { folders, clock }: { readonly folders: RestoreFolders; readonly clock: Clock },
): Promise<RestoreResult> {
  const startedAt = clock.now();
  const left = (): number => Math.max(1, startedAt + task.deadlineMs - clock.now());
  const failed = (reason: string): RestoreResult => {
    const isOver = task.signal?.aborted === true || left() <= 1;
    return { kind: isOver || noRoom.test(reason) ? "untried" : "failed", reason };
  };
  const run = (path: string, given: readonly string[]): RunningProgram =>
    runProgram({
      path,
      arguments: given,
      directory: folders.sockets,
      secretsFolder: folders.data,
      deadlineMs: left(),
      signal: task.signal,
    });
  const data = join(folders.data, "data");
  const restore = run(etcdutl, [...["snapshot", "restore", task.path], ...membership(data)]);
  const refusal = await restore.ended;
  if (refusal !== undefined) return failed(`etcdutl does not restore it: ${refusal}`);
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
    const socket = join(folders.sockets, clients);
    const problem = await untilHealthy(server, { socket, clock, left });
    if (problem !== undefined) return failed(`etcd does not serve what was restored: ${problem}`);
    const counted = await countKeys(socket, task);
    return { kind: "restored", content: { ...counted, durationMs: clock.now() - startedAt } };
  } catch (error) {
    return failed(error instanceof Error ? error.message : String(error));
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
  readonly left: () => number;
}

/** Returns why it does not serve; undefined once it does. */
async function untilHealthy(
  { ended }: RunningProgram,
  { socket, clock, left }: Wait,
): Promise<string | undefined> {
  let end: { readonly words: string } | undefined;
  void ended.then((words) => {
    end = { words: words ?? "it ended by itself" };
  });
  while (left() > 1) {
    const answer = await askEtcd(socket, "/health").catch(() => undefined);
    if ((answer as { readonly health?: unknown } | undefined)?.health === "true") return undefined;
    if (end !== undefined) return end.words;
    await clock.sleep(lookMs);
  }
  return "it was not healthy in time";
}

/**
 * A zero byte stands for the lowest key, and as an end for no end (etcd v3.6 api/etcdserverpb/rpc.proto, RangeRequest).
 */
const everything = { from: Buffer.from([0]), to: Buffer.from([0]) };

/** Counts all keys at a revision, and those with each prefix. Rejects if etcd refuses. */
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
  const answer = await askEtcd(socket, "/v3/kv/range", {
    key: range.from.toString("base64"),
    range_end: range.to.toString("base64"),
    revision: String(range.revision),
    count_only: true,
  });
  const { header, count, message } = answer as {
    readonly header?: object;
    readonly count?: string;
    readonly message?: string;
  };
  if (header === undefined)
    throw new Error(`etcd refuses to count: ${message ?? "no reason told"}`);
  // etcd leaves out a count of zero.
  return Number(count ?? "0");
}

/** Ends before the prefix with its last byte raised by one. In text that byte is never the highest. */
function rangeOf(prefix: string): { from: Buffer; to: Buffer } {
  const from = Buffer.from(prefix);
  const to = Buffer.from(from);
  to.writeUInt8(to.readUInt8(to.length - 1) + 1, to.length - 1);
  return { from, to };
}

/** In milliseconds. Only counts are asked for. */
const callTimeoutMs = 10_000;

/** Calls etcd's JSON gateway on a socket file. Rejects without an answer in JSON. */
export function askEtcd(socket: string, path: string, body?: object): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const asked = request(
      {
        socketPath: socket,
        path,
        method: body === undefined ? "GET" : "POST",
        timeout: callTimeoutMs,
        headers: { "content-type": "application/json" },
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject);
        response.on("end", () => {
          try {
            resolve(JSON.parse(Buffer.concat(chunks).toString("utf8")));
          } catch (error) {
            reject(new Error(`etcd answers ${String(response.statusCode)}`, { cause: error }));
          }
        });
      },
    );
    asked.on("timeout", () => asked.destroy(new Error("etcd does not answer")));
    asked.on("error", reject);
    asked.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** A program that must end when this process does. */
export interface ProgramTask {
  readonly path: string;
  readonly arguments: readonly string[];
  /** Working directory. */
  readonly directory: string;
  /** Removed if this process is killed while the program runs. */
  readonly secretsFolder: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
}

interface RunningProgram {
  /** Why it failed; undefined if it ended well, or was ended by `end`. */
  readonly ended: Promise<string | undefined>;
  /** Resolves once it has ended. */
  end(): Promise<void>;
}

/** Starts a program under a supervisor, without environment variables. */
export function runProgram(task: ProgramTask): RunningProgram {
  const { path, arguments: given, directory, secretsFolder, deadlineMs, signal } = task;
  const ending = new AbortController();
  const program = { path, arguments: given, environment: {}, directory };
  const child = runChild(
    { ...program, supervision: { secretsFolder } },
    {
      deadlineMs,
      graceMs: 2_000,
      signal: AbortSignal.any([ending.signal, ...(signal === undefined ? [] : [signal])]),
    },
  );
  const ended = child.then((end) => (ending.signal.aborted ? undefined : failureOf(end, task)));
  return {
    ended,
    end: async () => {
      ending.abort();
      await ended;
    },
  };
}

function failureOf(end: ChildEnd, { deadlineMs, signal }: ProgramTask): string | undefined {
  if (end.notStarted !== undefined) return `the system does not start it: ${end.notStarted}`;
  if (end.exitCode === 0) return undefined;
  if (end.timedOut) return `it did not end within ${String(Math.round(deadlineMs / 1000))} s`;
  if (signal?.aborted === true) return "it was stopped";
  return lastWords(end.stderr) ?? `it ended with exit code ${String(end.exitCode)}`;
}

const longestReason = 500;

/** etcd's programs give the reason in their last line, except when they panic: then a trace follows it. */
function lastWords(stderr: string): string | undefined {
  const panic = /^panic: .+/m.exec(stderr)?.[0];
  const last = panic ?? stderr.trim().split("\n").at(-1)?.trim() ?? "";
  return last === "" ? undefined : last.slice(0, longestReason);
}
