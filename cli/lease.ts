import { cliCommand, pulumiPreview } from "../provider/errors/commands";
import { msg } from "../provider/errors/message";
import type { CurrentStack } from "../provider/errors/render";
import { renderScreen } from "../provider/errors/screen";
import { type Clock, PortError } from "../provider/ports";
import { type LeaseFacts, type LeaseKey, type Leases, leaseName } from "../provider/ports/leases";
import { replaceWhileHeld } from "../provider/lease/hold-lease";
import { stopRequestedOn, withoutHolder, withStopRequest } from "../provider/lease/lease";
import { describeDuration } from "../provider/model/text";
import type { LeaseRequest } from "../provider/model/request";
import { newHolder } from "../provider/adapters/system/environment";
import { systemFiles } from "../provider/adapters/system/files";
import type { CommandResult, Flag, ParsedArguments, PreparedCommand } from "./command-line/command";
import { argumentFlags } from "./plan/flag-arguments";
import { stackFlags } from "./plan/stack-flags";
import type { Terminal } from "./command-line/terminal";
import { holderOf } from "../provider/model/holder";

const attempts = 5;

const question =
  "If that run is alive, it stops before its next change; operations in flight continue. Break the lease?";

/** Prompts for confirmation; undefined without a terminal. */
type Confirm = ((question: string) => Promise<boolean>) | undefined;

/** Shows the holder and breaks the Lease after confirmation, unless another run has acquired it in the meantime. */
export async function breakLease(access: LeaseAccess, confirm: Confirm): Promise<CommandResult> {
  const { leases, request, clock } = access;
  const found = await leases.read(request);
  if (!isHeld(found)) return succeeded(describeFree(request));
  // Loaded on demand, because it imports the upgrade steps.
  const { describeLease } = await import("./describe-lease.js");
  const shown = renderScreen(describeLease(found, clock.now()), access.stack);
  if (confirm === undefined)
    return refused(shown, "Confirmation requires a terminal. To break the Lease, add --yes.");
  if (!(await confirm(`${shown}${question}`))) return refused("", "Nothing was changed.");
  const isBroken = await replaceWhileHeld(leases, found, withoutHolder);
  return isBroken
    ? succeeded("The Lease is broken. The next pulumi up skips completed changes.\n")
    : refused("", "Its holder released it, or another run took it. Nothing was changed.");
}

export function succeeded(stdout: string): CommandResult {
  return { exitCode: 0, stdout, stderr: "" };
}

function refused(stdout: string, reason: string): CommandResult {
  return { exitCode: 1, stdout, stderr: `${reason}\n` };
}

/** A released Lease still exists, with an empty holder. */
export function isHeld(lease: LeaseFacts | undefined): lease is LeaseFacts {
  return lease !== undefined && lease.holder !== "";
}

export function describeFree(key: LeaseKey): string {
  return `The Lease ${leaseName(key)} is free.\n`;
}

const { talosconfig, context, kubeconfig } = argumentFlags;

/** The flags that select the cluster. */
/** For a command that needs only the Talos API. */
export const talosFlags: Readonly<Record<string, Flag>> = {
  ...stackFlags,
  ...(talosconfig && { talosconfig }),
  ...(context && { context }),
};

export const leaseFlags: Readonly<Record<string, Flag>> = {
  ...talosFlags,
  ...(kubeconfig && { kubeconfig }),
};

export interface LeaseAccess {
  readonly stack?: CurrentStack | undefined;
  readonly leases: Leases;
  readonly request: LeaseRequest;
  readonly clock: Pick<Clock, "now">;
}

/** Placeholders for commands that need only the Lease. */
export const anyVersions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

const access = [
  "talosconfig",
  "talosconfigPath",
  "clusterStack",
  "context",
  "kubeconfig",
  "kubeconfigPath",
  // Without Talos discovery, this is the only source of node addresses.
  "nodes",
];

/** `readRequest` options for commands that do not upgrade: reads only the cluster access and the named settings. */
export function withoutArguments(...names: readonly string[]) {
  return { defaults: anyVersions, settings: [...access, ...names] };
}

/** Validates the cluster access flags. The returned command runs `action` with an open connection. */
export async function prepareForLease(
  given: ParsedArguments,
  terminal: Terminal,
  action: (access: LeaseAccess) => Promise<CommandResult>,
): Promise<PreparedCommand> {
  // Loaded on demand, so that other commands start without the argument schema and the cluster clients.
  const { readRequest } = await import("./plan/plan-request.js");
  const read = await readRequest(given, {
    ...terminal,
    files: systemFiles,
    ...withoutArguments("lease"),
  });
  if (read.kind === "invalid") return read;
  const { request } = read;
  const open = async (): Promise<CommandResult> => {
    const { dependencies } = await import("../provider/lifecycle.js");
    const { openStackCluster } = await import("./plan/stored-cluster.js");
    const cluster = await openStackCluster(request, read.stack, dependencies);
    try {
      const { leases } = cluster;
      return await action({
        leases,
        request: request.lease,
        clock: dependencies.clock,
        stack: terminal.target.stack,
      });
    } finally {
      cluster.close();
    }
  };
  return { kind: "ready", run: open };
}

/** `user@host`. */
export function currentUser(): string {
  const { who, host } = newHolder();
  return `${who}@${host}`;
}

/** Annotates the Lease with a stop request, which the holder sees at its next renewal. */
export function requestStop(
  { leases, request, clock, stack }: LeaseAccess,
  by: string,
): Promise<CommandResult> {
  return retryOnConflict(async () => {
    const lease = await leases.read(request);
    if (!isHeld(lease)) return succeeded(describeFree(request));
    if (stopRequestedOn(lease) === undefined)
      await leases.replace(withStopRequest(lease, { by, at: clock.now() }));
    const lines = [
      `Asked ${holderOf(lease)} to stop.`,
      describeNotice(lease, request),
      renderScreen(
        msg`To see what remains, run: ${pulumiPreview}. The next pulumi up continues. To prevent that, run: ${cliCommand("pause")}`,
        stack,
      ),
    ];
    return succeeded(`${lines.join("\n")}\n`);
  });
}

/** When and how the holder reacts to a stop request. */
export function describeNotice({ durationMs }: LeaseFacts, request: LeaseRequest): string {
  const within = describeDuration((durationMs ?? request.durationMs) / 3);
  return `If it is alive, it notices within ${within}. It then starts no new change, finishes the current node and releases the Lease.`;
}

/** Repeats a read and a write of the Lease if another client has written it in between. */
export async function retryOnConflict<Result>(update: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await update();
    } catch (error) {
      const isChanged = error instanceof PortError && error.kind === "conflict";
      if (!isChanged || attempt === attempts) throw error;
    }
  }
}
