import { type Clock, PortError } from "../provider/ports";
import { type LeaseFacts, type LeaseKey, type Leases } from "../provider/ports/leases";
import { replaceWhileHeld } from "../provider/lease/hold-lease";
import {
  holderOf,
  leaseName,
  stopRequestedOn,
  withoutHolder,
  withStopRequest,
} from "../provider/lease/lease";
import { describeDuration } from "../provider/model/text";
import type { LeaseRequest } from "../provider/model/request";
import { systemFiles } from "../provider/adapters/system/files";
import type { Answer, Flag, Given, Prepared } from "./command-line/command";
import { argumentFlags } from "./plan/flag-arguments";
import { stackFlags } from "./plan/stack-flags";
import type { Terminal } from "./command-line/terminal";

const attempts = 5;

const question =
  "If that run is alive, it stops before its next change; what is in flight continues. Break the lease?";

/** Gives an answer to a question of yes or no; undefined without a terminal. */
type Confirm = ((question: string) => Promise<boolean>) | undefined;

/** Shows who holds the lease, and breaks it after a yes. A lease that another run took meanwhile is left alone. */
export async function breakLease(access: LeaseAccess, confirm: Confirm): Promise<Answer> {
  const { leases, request, clock } = access;
  const found = await leases.read(request);
  if (!isHeld(found)) return said(describeFree(request));
  // Loaded only here, because it takes the steps of a run.
  const { describeLease } = await import("./describe-lease.js");
  const shown = describeLease(found, clock.now());
  if (confirm === undefined)
    return refused(shown, "There is no terminal to ask on. To break it, add --yes.");
  if (!(await confirm(`${shown}${question}`))) return refused("", "Nothing was changed.");
  const isBroken = await replaceWhileHeld(leases, found, withoutHolder);
  return isBroken
    ? said("The lease is broken. The next pulumi up skips what is done.\n")
    : refused("", "Its holder released it, or another run took it. Nothing was changed.");
}

function said(stdout: string): Answer {
  return { exitCode: 0, stdout, stderr: "" };
}

function refused(stdout: string, reason: string): Answer {
  return { exitCode: 1, stdout, stderr: `${reason}\n` };
}

/** Whether a lease is one at all: a holder that gave it up may leave it empty. */
export function isHeld(lease: LeaseFacts | undefined): lease is LeaseFacts {
  return lease !== undefined && lease.holder !== "";
}

export function describeFree(key: LeaseKey): string {
  return `Nobody holds the lease ${leaseName(key)}.\n`;
}

const { talosconfig, context, kubeconfig } = argumentFlags;

/** Where the cluster is, and the lease in it. */
export const leaseFlags: Readonly<Record<string, Flag>> = {
  ...stackFlags,
  ...(talosconfig && { talosconfig }),
  ...(context && { context }),
  ...(kubeconfig && { kubeconfig }),
};

/** The lease of a cluster, as a command reaches it. */
export interface LeaseAccess {
  readonly leases: Leases;
  readonly request: LeaseRequest;
  readonly clock: Pick<Clock, "now">;
}

/** Commands that only ask for the lease need no versions. */
export const anyVersions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

const access = [
  "talosconfig",
  "talosconfigPath",
  "clusterStack",
  "context",
  "kubeconfig",
  "kubeconfigPath",
  // Without Talos discovery nothing else tells which nodes there are.
  "nodes",
];

/** For `readRequest` without an upgrade: only the access to the cluster counts, and the named settings. */
export function withoutArguments(...names: readonly string[]) {
  return { defaults: anyVersions, settings: [...access, ...names] };
}

/** Reads the access to a cluster; the command is answered while the cluster is open. */
export async function prepareForLease(
  given: Given,
  terminal: Terminal,
  answer: (access: LeaseAccess) => Promise<Answer>,
): Promise<Prepared> {
  // Loaded only here: the other commands do without the schema of all arguments, and without a cluster.
  const { readRequest } = await import("./plan/plan-request.js");
  const read = await readRequest(given, {
    ...terminal,
    files: systemFiles,
    ...withoutArguments("lease"),
  });
  if (read.kind === "invalid") return read;
  const { request } = read;
  const open = async (): Promise<Answer> => {
    const { dependencies } = await import("../provider/lifecycle.js");
    const cluster = await dependencies.openCluster(request);
    try {
      const { leases } = cluster;
      return await answer({ leases, request: request.lease, clock: dependencies.clock });
    } finally {
      cluster.close();
    }
  };
  return { kind: "ready", answer: open };
}

/** Writes on the lease that its holder is to stop; it reads that with its next renewal. */
export async function requestStop(access: LeaseAccess, by: string): Promise<Answer> {
  const { leases, request } = access;
  const asked = await writeRequest(access, by, await leases.read(request));
  if (asked === undefined) return { exitCode: 0, stdout: describeFree(request), stderr: "" };
  const within = describeDuration((asked.durationMs ?? request.durationMs) / 3);
  const lines = [
    `Asked ${holderOf(asked)} to stop.`,
    `If it is alive, it notices within ${within}. It then starts no new change, finishes the current node and releases the lease.`,
    "pulumi preview shows what remains. The next pulumi up continues.",
  ];
  return { exitCode: 0, stdout: `${lines.join("\n")}\n`, stderr: "" };
}

/** The lease with the request on it; undefined where it is free by now. */
async function writeRequest(
  { leases, request, clock }: LeaseAccess,
  by: string,
  found: LeaseFacts | undefined,
): Promise<LeaseFacts | undefined> {
  let live = found;
  for (let attempt = 1; isHeld(live); attempt += 1) {
    if (stopRequestedOn(live) !== undefined) return live;
    try {
      return await leases.replace(withStopRequest(live, { by, at: clock.now() }));
    } catch (error) {
      const isChanged = error instanceof PortError && error.kind === "conflict";
      if (!isChanged || attempt === attempts) throw error;
      live = await leases.read(request);
    }
  }
  return undefined;
}
