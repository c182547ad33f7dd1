import { basename, dirname } from "node:path";
import { textValue, reasonOf, UpgradeError } from "../../provider/errors/upgrade-error";
import { afterIn, readEarlierStacks } from "../../provider/gate/earlier-stacks";
import { getOrCreate } from "../../provider/model/memoize";
import { evaluateGate, type GateQuery } from "../../provider/gate/evaluate-gate";
import {
  readStacks,
  readStackState,
  type StackState,
  type StoredCluster,
} from "../../provider/gate/stack-state";
import {
  describeTarget,
  hasVersions,
  highestOf,
  newerThan,
} from "../../provider/model/target-versions";
import { type Fields, fieldsOf, listOf, parseJson, textIn } from "../../provider/model/fields";
import { type Component, type Gate, type LastRun, openGate } from "../../provider/model/gate";
import { fromYaml, maxFileLength, yamlValue } from "../../provider/model/parse-yaml";
import { groupBy } from "../../provider/model/text";
import { parseVersion, type Version } from "../../provider/model/version";
import type { Files } from "../../provider/ports";
import type { ExportStack, ReadUpdates } from "../../provider/ports/stacks";
import { nearestProjectFile, readStackSettings } from "../plan/stack-file";
import { stackFilePath } from "../versions/write-stack-file";
import { noSignals, readSignals, type StoredSignals } from "./stored-signals";
import { findNamespace } from "../plan/settings-namespace";

/** A cluster in `status --all-stacks`, or a stack without one. Versions are those in the state. */
export interface StackRow extends StoredSignals {
  readonly stack: string;
  /** The name of the resource. */
  readonly cluster: string | null;
  readonly talosVersion: string | null;
  readonly kubernetesVersion: string | null;
  /** The requested versions that it does not run yet, or else the summary of the stored plan. */
  readonly pending: string | null;
  /** Null without `after`, and while a run is unfinished: only the cluster records whether its upgrade has begun. */
  readonly gate: Gate | null;
  /** `unfinished`: a `pulumi up` is running or was killed, or an earlier release stored an error. */
  readonly lastRun: LastRun | { readonly result: "unfinished" } | null;
  /** Why the stack's state or file cannot be read. */
  readonly problem: string | null;
}

export interface StackSources {
  readonly directory: string;
  readonly files: Pick<Files, "readText" | "list">;
  /** The output of `pulumi stack ls --json`, with fully qualified names. Throws STACK_FILE_UNUSABLE. */
  readonly listStacks: () => Promise<string>;
  readonly exportStack: ExportStack;
  readonly readUpdates?: ReadUpdates;
  readonly warn: (line: string) => void;
  readonly now: () => number;
}

/** Reads every stack of the project, and those that they name in `after`, once each. Throws STACK_FILE_UNUSABLE. */
export async function readAllStacks(sources: StackSources): Promise<readonly StackRow[]> {
  const project = await readProject(sources);
  const listed = await listStacks(project, sources);
  const names = listed.toSorted(new Intl.Collator("en", { numeric: true }).compare);
  const backend = cachedBackend(sources);
  const states = await readStacks(names, backend.state);
  const files = await readStacks(names, (stack) =>
    readStackFile(stack, states.get(stack), project, sources.files),
  );
  const entries = names.flatMap((stack) => entriesOf(stack, states.get(stack), files.get(stack)));
  const aliases = aliasesOf(names);
  const now = sources.now();
  const rows: StackRow[] = [];
  for (const entry of entries) {
    const gate = await readGate(entry, { backend, aliases, now });
    rows.push({ ...entry.row, stack: displayName(entry.row.stack, aliases), gate });
  }
  return rows;
}

/** Reads stacks by their full names. */
interface Backend {
  readonly state: (stack: string) => Promise<StackState>;
  readonly updates: (
    stack: string,
    since: number,
  ) => Promise<Awaited<ReturnType<ReadUpdates>> | undefined>;
}

/** Many stacks wait for the same canary, and each read starts a pulumi process. */
function cachedBackend({ directory, exportStack, readUpdates }: StackSources): Backend {
  const states = new Map<string, ReturnType<Backend["state"]>>();
  const updates = new Map<string, ReturnType<Backend["updates"]>>();
  return {
    state: (stack) =>
      getOrCreate(states, stack, async () => readStackState(await exportStack(stack, directory))),
    updates: (stack, since) =>
      getOrCreate(updates, `${stack} ${since}`, async () => readUpdates?.(stack, directory, since)),
  };
}

/** Full names of stacks, by their shorter forms. */
type Aliases = ReadonlyMap<string, string>;

interface GateSources {
  readonly backend: Backend;
  readonly aliases: Aliases;
  readonly now: number;
}

async function readGate(
  { row, waiting }: Entry,
  { backend, aliases, now }: GateSources,
): Promise<Gate | null> {
  if (waiting === undefined) return null;
  if (!hasVersions(waiting.target)) return openGate();
  const earlier = await readEarlierStacks(waiting, {
    state: (name) => backend.state(fullName(name, row.stack, aliases)),
    updates: (name, since) => backend.updates(fullName(name, row.stack, aliases), since),
  });
  return evaluateGate({ ...waiting, ...earlier, now });
}

/** A short name is a stack of the same organization and project as the one that names it. */
function fullName(name: string, namedBy: string, aliases: Aliases): string {
  if (name.includes("/")) return aliases.get(name) ?? name;
  return namedBy.replace(/[^/]*$/, name);
}

function displayName(stack: string, aliases: Aliases): string {
  return aliases.has(shortName(stack)) ? shortName(stack) : stack;
}

/**
 * One damaged state fails `pulumi stack ls` on a file or bucket backend (pulumi v3.259.0 pkg/backend/diy/backend.go,
 * ListStacks). The stack files then name the stacks.
 */
async function listStacks(project: Project, sources: StackSources): Promise<readonly string[]> {
  try {
    return listOf(parseJson(await sources.listStacks())).flatMap(({ name }) => textIn(name) ?? []);
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    const found = await sources.files.list(dirname(project.fileOf("any"))).catch(() => []);
    const names = found.flatMap(({ name }) => /^Pulumi\.(.+)\.ya?ml$/.exec(name)?.[1] ?? []);
    if (names.length === 0) throw error;
    sources.warn(
      `Showing only stacks that have a file, because ${textValue(error.values, "problem") ?? error.code}`,
    );
    return [...new Set(names)];
  }
}

function shortName(stack: string): string {
  return stack.replace(/^.*\//, "");
}

/** Maps `stack` and `organization/stack` to the full name, unless two organizations have such a stack. */
function aliasesOf(names: readonly string[]): Aliases {
  const pairs = names.flatMap((name) =>
    [...new Set([shortName(name), name.replace(/\/.*\//, "/")])].map((alias) => ({ alias, name })),
  );
  return new Map(
    [...groupBy(pairs, ({ alias }) => alias)].flatMap(([alias, [first, second]]) =>
      first === undefined || second !== undefined ? [] : [[alias, first.name] as const],
    ),
  );
}

interface Project {
  readonly name: string;
  readonly fileOf: (stack: string) => string;
}

async function readProject({ directory, files }: StackSources): Promise<Project> {
  const found = await nearestProjectFile(directory, files);
  if (found === undefined) {
    const problem = "there is no Pulumi.yaml in this directory or any parent directory";
    throw new UpgradeError("STACK_FILE_UNUSABLE", {
      values: { path: "the project", problem, cause: "all-stacks" },
    });
  }
  const read = fromYaml(found.text, maxFileLength, (yaml) => yamlValue(yaml));
  const fields = fieldsOf(read.kind === "value" ? read.value : undefined);
  return {
    name: textIn(fields["name"]) ?? "",
    fileOf: (stack) => stackFilePath(stack, found.path, fields),
  };
}

interface StackFile {
  /** The settings that are not secret; empty if there is no file. */
  readonly settings: Fields;
  readonly problem?: string;
}

async function readStackFile(
  stack: string,
  state: StackState | undefined,
  project: Project,
  files: StackSources["files"],
): Promise<StackFile> {
  const path = project.fileOf(stack);
  const name = basename(path);
  try {
    const text = await files.readText(path);
    // A program that sets its arguments in code has a file without settings, or none.
    if (text === undefined || !/^config:\s/m.test(text)) return { settings: {} };
    const clusters = state?.kind === "clusters" ? state.clusters : [];
    const namespace = findNamespace({ own: {}, inherited: {} }, clusters);
    const read = readStackSettings(text, project.name, namespace);
    if (read.kind === "unusable") return { settings: {}, problem: `${name}: ${read.problem}` };
    const plain = [...read.settings].flatMap(([key, setting]) =>
      setting.kind === "plain" ? [[key, setting.value] as const] : [],
    );
    return { settings: Object.fromEntries(plain) };
  } catch (error) {
    return { settings: {}, problem: `${name}: ${reasonOf(error)}` };
  }
}

interface Entry {
  readonly row: StackRow;
  /** Undefined if there is no gate to evaluate. */
  readonly waiting?: Pick<GateQuery, "after" | "target" | "running" | "isSelf">;
}

function entriesOf(
  stack: string,
  state: StackState | undefined,
  file: StackFile | undefined,
): readonly Entry[] {
  const row: StackRow = {
    stack,
    cluster: null,
    talosVersion: null,
    kubernetesVersion: null,
    pending: null,
    gate: null,
    lastRun: null,
    ...noSignals,
    problem: (state?.kind === "unreadable" ? state.reason : file?.problem) ?? null,
  };
  const clusters = state?.kind === "clusters" ? state.clusters : [];
  if (clusters.length === 0) return [{ row }];
  // The settings of a stack with several clusters may belong to any of them.
  const settings = clusters.length === 1 ? file?.settings : undefined;
  return clusters.map((cluster) => entryOf(row, cluster, { ...cluster.inputs, ...settings }));
}

function entryOf(base: StackRow, cluster: StoredCluster, settings: Fields): Entry {
  const { name, running, outputs, history, isUpdating, hasErrors } = cluster;
  const summary = Array.isArray(outputs["plan"]) ? textIn(outputs["plan"][0]) : undefined;
  // Some nodes may be held back on purpose, so versions that a finished `pulumi up` has applied are not pending.
  const applied = requestedIn(summary === undefined ? cluster.inputs : {});
  const requested = requestedIn(settings);
  const pending = highestOf((each) =>
    requested[each].filter(
      (version) => version !== running[each] && !applied[each].includes(version),
    ),
  );
  const isUnfinished = isUpdating || (hasErrors && history === undefined);
  const row: StackRow = {
    ...base,
    ...readSignals(cluster),
    cluster: name,
    talosVersion: running.talos ?? null,
    kubernetesVersion: running.kubernetes ?? null,
    pending: describeTarget(pending) || (summary ?? null),
    lastRun: isUnfinished ? { result: "unfinished" } : (history?.lastRun ?? null),
  };
  const after = afterIn(settings);
  const mayHaveBegun = isUpdating || (hasErrors && row.lastRun?.result !== "refused");
  if (after === undefined || mayHaveBegun) return { row };
  const isSelf = (other: StoredCluster) => other === cluster;
  return { row, waiting: { after, target: newerThan(pending, running), running, isSelf } };
}

function requestedIn(settings: Fields): Readonly<Record<Component, readonly Version[]>> {
  const { upgradeType, talosVersion, kubernetesVersion, overrides } = settings;
  const talos = [talosVersion, ...listOf(overrides).map((each) => each["talosVersion"])];
  const parsed = (values: readonly unknown[]) =>
    values.flatMap((value) => parseVersion(textIn(value) ?? "") ?? []);
  return {
    talos: upgradeType === "k8s" ? [] : parsed(talos),
    kubernetes: upgradeType === "os" ? [] : parsed([kubernetesVersion]),
  };
}
