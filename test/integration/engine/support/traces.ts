import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Context } from "mocha";
import { internalsOf } from "../../../../simulator/cluster/internals";
import { cordonedNodes } from "../../../simulation/node-objects";
import { skipBecause } from "../../../support/skip-because";
import { secretsOf, type Fixture } from "./fixture";

/** Something that a run left on this machine or in the cluster. */
interface Trace {
  readonly kind: TraceKind;
  /** Description of the trace. */
  readonly what: string;
}

type TraceKind =
  /** A process of the fixture's engine: the provider, talosctl or their supervisor. */
  | "process"
  /** A port on which such a process listens. */
  | "listener"
  /** A file or directory that should be deleted at the end of a run. */
  | "scratch"
  /** A plaintext private key of the cluster, anywhere in the engine's directory except in backups. */
  | "secret"
  /** A Lease with a holder. */
  | "lease"
  /** A run record on the Lease. */
  | "record"
  | "cordon"
  /** An annotation of ours on a Node. */
  | "annotation";

/** How long processes get to end: the shell around a provider ends after the provider. */
const graceMs = 60_000;

/** Fails if anything of ours is left. `but` lists what a killed run may leave for the next one. */
export async function assertNothingLeft(
  fixture: Fixture,
  { but = [] }: { readonly but?: readonly TraceKind[] } = {},
): Promise<void> {
  assert.deepEqual(await tracesLeft(fixture, but), []);
}

/** What is left after everything had time to end. */
export async function tracesLeft(
  fixture: Fixture,
  but: readonly TraceKind[] = [],
): Promise<readonly string[]> {
  const left = (): readonly string[] =>
    [...processTraces(fixture), ...fileTraces(fixture), ...clusterTraces(fixture)]
      .filter(({ kind }) => !but.includes(kind))
      .map(({ kind, what }) => `${kind} ${what}`);
  const until = performance.now() + graceMs;
  while (left().length > 0 && performance.now() < until) await setTimeout(100);
  return left();
}

/** Kills the language hosts that a killed CLI left running. */
export function endLanguageHostsOf(fixture: Pick<Fixture, "engine">): void {
  const hosts = processesOf(fixture).filter((pid) => languageHost.test(textOf(pid, "cmdline")));
  for (const pid of hosts) {
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // It has already ended.
    }
  }
}

/** The ids of all processes that run for an engine. */
function processesOf({ engine }: Pick<Fixture, "engine">): readonly string[] {
  return readdirSync("/proc").filter(
    (name) => /^\d+$/.test(name) && belongsTo(name, engine.directory),
  );
}

/** Recognized by environment, command line, working directory or open files. */
function belongsTo(pid: string, dir: string): boolean {
  const mentions = (file: string): boolean => textOf(pid, file).includes(dir);
  return (
    mentions("environ") || mentions("cmdline") || linksOf(pid).some((to) => to.startsWith(dir))
  );
}

function linksOf(pid: string): readonly string[] {
  return [linkAt(join("/proc", pid, "cwd")), ...descriptorsOf(pid)];
}

function descriptorsOf(pid: string): readonly string[] {
  const dir = join("/proc", pid, "fd");
  try {
    return readdirSync(dir).map((name) => linkAt(join(dir, name)));
  } catch {
    // It has already ended.
    return [];
  }
}

/** Pulumi's language host, which outlives a killed CLI. */
const languageHost = /^\S*pulumi-language-nodejs /;

function processTraces(fixture: Fixture): readonly Trace[] {
  const listening = listeningSockets();
  return processesOf(fixture).flatMap((pid) => {
    const command = textOf(pid, "cmdline").trim();
    // A process that has ended has no command line.
    if (command === "" || languageHost.test(command)) return [];
    const ports = descriptorsOf(pid).flatMap((to) => listening.get(to) ?? []);
    return [
      { kind: "process" as const, what: `${pid} ${command}` },
      ...ports.map((port) => ({ kind: "listener" as const, what: `${port} of ${pid}` })),
    ];
  });
}

/**
 * Ports by the name of the listening socket, as file descriptors link to it (proc(5), /proc/net/tcp: state 0A is
 * LISTEN).
 */
function listeningSockets(): ReadonlyMap<string, number> {
  const lines = ["tcp", "tcp6"].flatMap((name) => textOf("net", name).split("\n").slice(1));
  const found = lines
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , , state]) => state === "0A")
    .map((fields): [string, number] => [
      `socket:[${fields[9] ?? ""}]`,
      Number.parseInt(fields[1]?.split(":")[1] ?? "0", 16),
    ]);
  return new Map(found);
}

/** Caches of the TypeScript compiler and the npm that Pulumi runs, and pipes that its language host leaves after a failed command. */
const ofPulumiItself = /^(?:ts-node-|node-compile-cache|pulumi-node-pipes)/;

function fileTraces(fixture: Fixture): readonly Trace[] {
  const { directory: dir } = fixture.engine;
  const keys = secretsOf(fixture);
  const scratch = namesBelow(join(dir, "tmp"))
    .filter((name) => !ofPulumiItself.test(name))
    .map((name) => join("tmp", name));
  const partial = namesBelow(dir).filter((name) => name.endsWith(".part"));
  const secrets = namesBelow(dir).filter((name) => containsAny(join(dir, name), keys));
  return [
    ...[...scratch, ...partial].map((what) => ({ kind: "scratch" as const, what })),
    ...secrets.map((what) => ({ kind: "secret" as const, what })),
  ];
}

function namesBelow(dir: string): readonly string[] {
  if (!existsSync(dir)) return [];
  // The engine's cache links to the shared binaries. Reading them would block the simulators for seconds.
  const isBinary = (name: string): boolean => /^cache\/.*\/(?:talosctl|etcd|etcdutl)\//.test(name);
  return readdirSync(dir, { recursive: true, encoding: "utf8" }).filter((name) => !isBinary(name));
}

function containsAny(path: string, keys: readonly string[]): boolean {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  if (!isFile) return false;
  const text = readFileSync(path, "utf8");
  return keys.some((key) => text.includes(key));
}

function clusterTraces(fixture: Fixture): readonly Trace[] {
  // Reads the store directly, because the API server is down while a single control-plane node reboots.
  const { store } = internalsOf(fixture.simulator.sim);
  const nodes = store.peekAll("Node");
  const leases = store
    .peekAll("Lease")
    .filter(({ metadata }) => metadata.name.startsWith("pulumi-talos-upgrade"));
  const held = leases.filter(
    ({ spec }) => (spec as { holderIdentity?: string }).holderIdentity !== undefined,
  );
  const annotationsOn = (objects: typeof nodes) =>
    objects.flatMap(({ metadata }) =>
      Object.keys(metadata.annotations ?? {})
        .filter((name) => name.startsWith("talos-upgrade.pulumi.com/"))
        .map((name) => `${name} on ${metadata.name}`),
    );
  return [
    ...held.map(({ metadata }) => ({ kind: "lease" as const, what: metadata.name })),
    ...annotationsOn(leases).map((what) => ({ kind: "record" as const, what })),
    ...cordonedNodes(fixture.simulator.sim).map((what) => ({ kind: "cordon" as const, what })),
    ...annotationsOn(nodes).map((what) => ({ kind: "annotation" as const, what })),
  ];
}

function textOf(pid: string, file: string): string {
  try {
    return readFileSync(join("/proc", pid, file), "utf8").replaceAll("\0", " ");
  } catch {
    // It has already ended.
    return "";
  }
}

function linkAt(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    return "";
  }
}

/** Skips a test if processes cannot be inspected. */
export function requireProcesses(context: Context): void {
  if (!existsSync("/proc/self/environ")) skipBecause(context, "there is no /proc on this system");
}

/**
 * Command lines of the provider's processes: its server, talosctl, their supervisor, and the one that deletes
 * its directory.
 */
export function providerProcessesOf(fixture: Pick<Fixture, "engine">): readonly string[] {
  return processesOf(fixture)
    .map((pid) => textOf(pid, "cmdline"))
    .filter((command) => /dynamic-provider|talosctl|remover\.js/.test(command));
}

/** Signals the engine's provider: Pulumi's server for dynamic resources. */
export function signalProvider(fixture: Pick<Fixture, "engine">, signal: NodeJS.Signals): void {
  for (const pid of processesOf(fixture))
    if (textOf(pid, "cmdline").includes("dynamic-provider")) process.kill(Number(pid), signal);
}

/** Temporary directories with secrets in the engine's directory. */
export function secretDirectoriesOf({ engine }: Fixture): readonly string[] {
  return readdirSync(join(engine.directory, "tmp")).filter((name) =>
    name.startsWith("pulumi-talos-upgrade-"),
  );
}

/** Waits until no provider process of the engine is left. The time limit is the test's own. */
export async function whenProviderExits(fixture: Pick<Fixture, "engine">): Promise<void> {
  while (providerProcessesOf(fixture).length > 0) await setTimeout(50);
}
