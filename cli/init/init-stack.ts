import { dirname, isAbsolute, relative } from "node:path";
import { systemFiles } from "../../provider/adapters/system/files";
import { cliCommand, configSetCommand, placeholder } from "../../provider/errors/commands";
import { joinMessages, msg } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { dependencies } from "../../provider/lifecycle";
import { readTalosconfig } from "../../provider/lifecycle/connect/read-access";
import type { CommandResult, ParsedArguments, PreparedCommand } from "../command-line/command";
import type { Terminal } from "../command-line/terminal";
import { withoutArguments } from "../lease";
import { findStack, type StackSource } from "../plan/find-stack";
import { type CommandRequest, readRequestFrom } from "../plan/plan-request";
import { changeStackConfig } from "../plan/run-pulumi";
import { accessSettings, findProject, type Project, readStackSettings } from "../plan/stack-file";
import { openStackCluster } from "../plan/stored-cluster";
import { onlyContext } from "./only-context";
import { describeInitialVersion, initialVersion, type VersionName } from "./running-versions";
import { contextNames } from "../../provider/adapters/talos/talosconfig";

interface Init extends CommandRequest {
  /** The stack's settings before the command. */
  readonly settings: ReadonlyMap<string, unknown>;
  /** The prefix of their keys, such as `upgrade:`. Empty in the project's namespace. */
  readonly prefix: string;
  readonly programDirectory: string;
  readonly given: ParsedArguments;
  readonly terminal: Terminal;
}

/** Throws STACK_FILE_UNUSABLE. */
export async function prepareInit(
  given: ParsedArguments,
  terminal: Terminal,
): Promise<PreparedCommand> {
  const search = { ...terminal, files: systemFiles, isStackWanted: true };
  // With --talosconfig, other commands ignore the selected stack. This one is about to change it.
  const texts = new Map([...given.texts].filter(([flag]) => flag === "stack"));
  const stack = await findStack({ ...given, texts }, search);
  if (stack === undefined) {
    const reason =
      "is required, because no stack is selected here. To create one: pulumi stack init <name>";
    return { kind: "invalid", validationErrors: [{ property: "--stack", reason }] };
  }
  const project = await findProject(stack.path, systemFiles);
  const settings = plainSettings(stack, project);
  const { namespace = project.name } = stack;
  const prefix = namespace === project.name ? "" : `${namespace}:`;
  const options = { ...search, ...withoutArguments(), isSetUp: true };
  const read = await readRequestFrom(stack, given, options);
  if (read.kind === "invalid") return read;
  const flag = ["talosconfig", "context", "secret"].find(
    (name) => given.texts.has(name) || given.switches.has(name),
  );
  if (flag !== undefined && hasAccessInProgram(read)) {
    const reason = `has no effect, because the program of ${stack.name} sets the credentials: change them there`;
    return { kind: "invalid", validationErrors: [{ property: `--${flag}`, reason }] };
  }
  const init = { ...read, settings, prefix, programDirectory: project.directory, given, terminal };
  return { kind: "ready", run: () => initStack(init) };
}

function hasAccessInProgram({ stack }: CommandRequest): boolean {
  return accessSettings.some((name) => stack?.setByProgram.includes(name));
}

/** A new stack accepts any cluster, even one that is unreachable. */
async function assertStackCluster({ request, stack }: CommandRequest): Promise<void> {
  if (stack === undefined || stack.clusterUids.length === 0) return;
  const cluster = await openStackCluster(request, stack, dependencies);
  cluster.close();
}

function plainSettings(
  { text, namespace }: StackSource,
  project: Project,
): ReadonlyMap<string, unknown> {
  const read = readStackSettings(text, project.name, namespace);
  const entries = read.kind === "settings" ? [...read.settings] : [];
  return new Map(entries.map(([name, each]) => [name, each.kind === "plain" && each.value]));
}

async function initStack(init: Init): Promise<CommandResult> {
  const { access, text } = await readTalosconfig(init.request, dependencies);
  const { context } = access;
  const pinned = init.settings.get("context");
  const isOtherCluster = typeof pinned === "string" && pinned !== "" && pinned !== context;
  await assertStackCluster(init);
  const lines = hasAccessInProgram(init)
    ? ["The program sets the credentials."]
    : await storeAccess(init, { text, context });
  const names = wantedVersions(init.settings).filter(
    (name) => !init.stack?.setByProgram.includes(name),
  );
  // Versions that the stack requests stay, unless they were meant for another cluster.
  const unset = names.filter((name) => isOtherCluster || !init.settings.has(name));
  if (isOtherCluster) for (const name of names) await configure(init, ["rm", name]);
  if (unset.length === 0) return { exitCode: 0, stdout: `${lines.join("\n")}\n`, stderr: "" };
  try {
    lines.push(...(await storeRunningVersions(init, unset)));
    return { exitCode: 0, stdout: `${lines.join("\n")}\n`, stderr: "" };
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    const advice = [
      "The running versions are not known. Run init again once the cluster is reachable, or set them:",
      ...unset.map((name) => msg`  ${configSetCommand(name, placeholder("version"))}`),
    ];
    const stderr = render(
      msg`${error.text}\n\n${joinMessages(advice, "\n")}\n`,
      init.terminal.target.stack,
    );
    return { exitCode: 1, stdout: `${lines.join("\n")}\n`, stderr };
  }
}

/** Pins the context, because `talosctl config context` would otherwise move the stack to another cluster. */
async function storeAccess(
  init: Init,
  { text, context }: { readonly text: string; readonly context: string },
): Promise<string[]> {
  const { request, settings, given } = init;
  const isReferenced =
    settings.has("clusterStack") &&
    !settings.has("talosconfig") &&
    !settings.has("talosconfigPath");
  // A copy would take precedence, and miss the other stack's renewals.
  const isSecret =
    given.switches.has("secret") && (!isReferenced || given.texts.has("talosconfig"));
  const isNew =
    given.texts.has("talosconfig") || !accessSettings.some((each) => settings.has(each));
  const lines: string[] = [];
  // A stack that has its talosconfig as a secret may run in CI, where a path would not exist.
  if (isSecret || (isNew && settings.has("talosconfig"))) {
    await configure(init, ["set", "--secret", "talosconfig"], onlyContext(text, context));
    if (settings.has("talosconfigPath")) await configure(init, ["rm", "talosconfigPath"]);
    lines.push(`Set talosconfig, as a secret, to the context ${context} alone.`);
  } else if (isNew && request.talosconfig.kind === "path") {
    const path = portablePath(request.talosconfig.path, init.programDirectory);
    await configure(init, ["set", "--plaintext", "talosconfigPath"], path);
    lines.push(`Set talosconfigPath to ${path}.`);
  }
  if (isReferenced)
    lines.push(
      isNew
        ? "warning: this talosconfig takes precedence over the one from clusterStack."
        : "The talosconfig comes from clusterStack, and is not copied.",
    );
  await configure(init, ["set", "--plaintext", "context"], context);
  lines.push(`Set context to ${context}.`);
  const others = contextNames(text).filter((name) => name !== context);
  const [example] = others;
  if (example !== undefined && !isSecret && !given.texts.has("context"))
    lines.push(
      `The talosconfig also has ${others.join(", ")}. To switch:`,
      `  ${render(cliCommand("init", { words: ["--context", example] }), init.terminal.target.stack)}`,
    );
  return lines;
}

/** Relative to the program if the file is in or next to it, so that it holds in another checkout. */
function portablePath(path: string, programDirectory: string): string {
  const fromParent = relative(dirname(programDirectory), path);
  return fromParent.startsWith("..") || isAbsolute(fromParent)
    ? path
    : relative(programDirectory, path);
}

function wantedVersions(settings: Init["settings"]): readonly VersionName[] {
  // A setting in the stack would override the profile's.
  if (settings.has("profile")) return [];
  const type = settings.get("upgradeType");
  if (type === "os") return ["talosVersion"];
  return type === "k8s" ? ["kubernetesVersion"] : ["talosVersion", "kubernetesVersion"];
}

async function storeRunningVersions(init: Init, names: readonly VersionName[]): Promise<string[]> {
  const cluster = await dependencies.openCluster(init.request);
  const snapshot = await cluster.observe().finally(() => {
    cluster.close();
  });
  const versions = names.map((name) => [name, initialVersion(snapshot, name)] as const);
  for (const [name, { version }] of versions)
    await configure(init, ["set", "--plaintext", name], version);
  const unreadable = snapshot.unreadable.map(({ name }) => name).join(", ");
  return [
    ...versions.flatMap(([name, initial]) => describeInitialVersion(name, initial)),
    ...(unreadable === "" ? [] : [`warning: cannot read the versions of ${unreadable}.`]),
  ];
}

/** The last word is the setting's name. */
function configure({ given, terminal, prefix }: Init, words: readonly string[], value?: string) {
  const args = words.with(-1, `${prefix}${words.at(-1) ?? ""}`);
  return changeStackConfig({ stack: given.texts.get("stack"), args, value }, terminal);
}
