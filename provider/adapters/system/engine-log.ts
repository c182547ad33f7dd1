import { writeSync } from "node:fs";
import { createRequire } from "node:module";
import type * as grpc from "@grpc/grpc-js";
import type * as engineClient from "@pulumi/pulumi/proto/engine_grpc_pb";
import type * as engineMessages from "@pulumi/pulumi/proto/engine_pb";
import { redact } from "../../errors/redact";
import { printable } from "../../model/text";
import { systemClock } from "./clock";
import { wrapDiagnostic } from "./wrap-diagnostic";

export interface EngineLogOptions {
  /** URN of the resource that persistent messages are attached to. */
  readonly urn: string | undefined;
  /** The engine's address. Defaults to the last process argument, which is where a dynamic provider receives it. */
  readonly address?: string | undefined;
  /** Fallback for lines that cannot be sent to the engine. Prints to stderr by default. */
  readonly print?: (line: string) => void;
}

/** A row of Pulumi's table that belongs to no resource: its Type and Name columns. */
interface ExtraRow {
  readonly label: string;
  readonly target: string;
  /** Not shown. Distinguishes rows that have the same label and target. */
  readonly key?: string;
}

/** The log of the Pulumi engine. No method throws. */
export interface EngineLog {
  readonly status: (line: string) => void;
  readonly info: (line: string) => void;
  readonly warn: (line: string) => void;
  /** Like `status`, but in the resource's own row. */
  resourceStatus(line: string): void;
  /** Adds the rows that are new, in this order, below the resource's own. */
  addRows(rows: readonly ExtraRow[]): void;
  /** Sets the text of an extra row. After the run, only the row's name remains. */
  row(row: ExtraRow, line: string): void;
  /**
   * False if there was an engine and it does not respond within the timeout (5000 by default). In that case nothing
   * records what this process does.
   */
  isReachable(withinMs?: number): Promise<boolean>;
  /** Resolves when all lines have been sent. */
  flush(): Promise<void>;
  close(): void;
}

/** Timeout for sending one line. */
const sendTimeoutMs = 5_000;

/**
 * Rows are ordered by the frame in which they first appear, and randomly within one frame. A frame takes 16 ms
 * (pulumi/pulumi pkg/backend/display/progress.go, filterOutUnnecessaryNodesAndSetDisplayTimes; tree.go).
 */
const betweenRowsMs = 50;

/**
 * Makes text safe to hand to the engine: no secrets, no control characters, and none of Pulumi's color directives,
 * since an unknown one crashes the CLI (pulumi/pulumi sdk/go/common/diag/colors/colors.go, writeDirective).
 */
export function engineText(text: string, { multiline = true } = {}): string {
  return printable(redact(text), { multiline }).replaceAll("<{%", "<{ %");
}

/**
 * Reports progress to the Pulumi CLI. `status` is transient; `info` and `warn` remain in the resource's diagnostics.
 * Lines keep their order. Without an engine they go to `print`.
 *
 * `status` uses the stack's row, because the resource's row starts with its diff, which fills most terminals
 * (pulumi/pulumi pkg/backend/display/rows.go, getInfoColumn).
 */
export function engineLog(options: EngineLogOptions): EngineLog {
  const address = options.address ?? process.argv.at(-1) ?? "";
  const print = options.print ?? printLine;
  return isAddress(address) ? connectedLog(address, options.urn ?? "", print) : printingLog(print);
}

function isAddress(text: string): boolean {
  return /^(\[[0-9a-f:]+\]|[\w.-]+):\d+$/i.test(text);
}

function printingLog(print: (line: string) => void): EngineLog {
  return {
    status: print,
    info: print,
    warn: (line) => {
      print(`warning: ${line}`);
    },
    resourceStatus: print,
    addRows: () => undefined,
    row: ({ label }, line) => {
      if (line !== "") print(`${label}: ${line}`);
    },
    isReachable: () => Promise.resolve(true),
    flush: () => Promise.resolve(),
    close: () => undefined,
  };
}

function connectedLog(address: string, urn: string, print: (line: string) => void): EngineLog {
  const { EngineClient, LogRequest, LogSeverity, Metadata, credentials } = loadEngine();
  const client = new EngineClient(address, credentials.createInsecure());
  const fallback = printingLog(print);
  const trySend = (request: engineMessages.LogRequest): Promise<unknown> =>
    // A closed client throws, which rejects too.
    new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + sendTimeoutMs };
      client.log(request, new Metadata(), options, (error) =>
        error === null ? resolve(undefined) : reject(error),
      );
    });
  let sent: Promise<unknown> = Promise.resolve();
  const send = (
    row: string,
    line: string,
    kind: "status" | "info" | "warn",
    orElse = fallback[kind],
  ): void => {
    const text = engineText(line, { multiline: kind !== "status" });
    const request = new LogRequest()
      .setMessage(kind === "status" ? text : wrapDiagnostic(text, { hasPrefix: kind === "warn" }))
      .setUrn(row)
      .setSeverity(kind === "warn" ? LogSeverity.WARNING : LogSeverity.INFO)
      .setStreamid(0)
      .setEphemeral(kind === "status");
    sent = sent.then(() => trySend(request).catch(() => orElse(line)));
  };
  const added = new Set<string>();
  return {
    status: (line) => send("", line, "status"),
    info: (line) => send(urn, line, "info"),
    warn: (line) => send(urn, line, "warn"),
    resourceStatus: (line) => send(urn, line, "status"),
    addRows: (rows) => {
      for (const row of [urn, ...rows.map((each) => rowOf(each, urn))]) {
        if (added.has(row)) continue;
        added.add(row);
        send(row, "", "status", () => undefined);
        sent = sent.then(() => systemClock.sleep(betweenRowsMs));
      }
    },
    row: (row, line) => send(rowOf(row, urn), line, "status", () => fallback.row(row, line)),
    isReachable: (withinMs = sendTimeoutMs) =>
      new Promise((resolve) => {
        client.waitForReady(Date.now() + withinMs, (error) => {
          resolve(error === undefined);
        });
      }),
    flush: () => sent.then(() => undefined),
    close: () => {
      client.close();
    },
  };
}

/**
 * Pulumi draws a row for every URN in a log message, even if no such resource exists. This affects neither state nor
 * resource counts (pulumi/pulumi pkg/backend/display/progress.go, getRowForURN).
 */
function rowOf({ label, target, key }: ExtraRow, urn: string): string {
  // Of a type with parents, Pulumi shows only the part after the last `$`.
  const type = `${key === undefined ? "" : `${key}$`}${engineText(label, { multiline: false })}`;
  return [...urn.split("::").slice(0, 2), type, target].join("::");
}

/**
 * Loaded lazily, because the CLI runs without Pulumi. The engine client only accepts credentials from its own copy of
 * grpc-js, which may differ from ours.
 */
function loadEngine(): typeof engineClient & typeof engineMessages & typeof grpc {
  const load = createRequire(__filename);
  const client = load.resolve("@pulumi/pulumi/proto/engine_grpc_pb");
  return {
    ...(createRequire(client)("@grpc/grpc-js") as typeof grpc),
    ...(load(client) as typeof engineClient),
    ...(load("@pulumi/pulumi/proto/engine_pb") as typeof engineMessages),
  };
}

const stderrFile = 2;

/**
 * Writes a line to stderr synchronously and never throws. If Pulumi was killed, the pipe is closed, and its dynamic
 * provider server would loop forever trying to print the write error to stderr.
 */
export function printLine(line: string): void {
  try {
    writeSync(stderrFile, `${engineText(line)}\n`);
  } catch {
    // The reader has exited or is too slow.
  }
}
