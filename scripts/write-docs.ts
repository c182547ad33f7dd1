import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { format } from "prettier";
import { allCommands } from "../cli/all-commands";
import type { Command, Flag } from "../cli/command-line/command";
import { defaultExitCodes, flagUsage, invocation, usage } from "../cli/command-line/usage";
import { argumentGroups } from "./argument-groups";
import { drawTerminal, wrapLine } from "./demo/draw-terminal";
import { errorGuides } from "./error-guides";
import { catalogue, type ErrorCode } from "../provider/errors/catalogue";
import { safetyArguments } from "../provider/inputs/argument-traits";
import { hazards } from "../provider/model/request";
import { builtInMatrix } from "../provider/releases/matrix";
import { checks } from "../provider/verify/checks";
import { type VerificationLevel, verificationLevels } from "../provider/model/backup-settings";
import { escapeMarkdown, formatMarkdown, table, withSection } from "./markdown";
import { pluginSchema, pluginSchemaPath } from "./plugin-schema";
import { projectRoot } from "./project-root";
import { type Member, readChoices, readDeclaration } from "./read-declaration";
import { renovatePreset, renovatePresetPath } from "./renovate-preset";
import {
  checkOverruling,
  findingOverruling,
  type Overruling,
  signalOverruling,
  isOverrulable,
} from "../provider/model/overrulable";
import { groupBy } from "../provider/model/text";
import {
  type EntryKind,
  entryKinds,
  lacksVersion,
  lifetimes,
  entryForm,
  missingPart,
  type EntryName,
} from "../provider/errors/allow-entries";
import type { Advisory } from "../provider/model/releases";

/** Writes the generated pages, the Renovate preset and the plugin's schema into the repository. */
async function writeDocs(root: string): Promise<void> {
  for (const [path, text] of await generatedPages()) await writeFile(join(root, path), text);
}

/** The text of each generated page after formatting, by path. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const pages = {
    "docs/arguments.md": argumentsPage(),
    "docs/command-line.md": commandLinePage(),
    "docs/environment.md": environmentPage(),
    "docs/findings.md": findingsPage(),
    "docs/reference.md": referencePage(),
    "docs/troubleshooting.md": troubleshootingPage(),
  };
  const formatted = Object.entries(pages).map(
    async ([path, text]) => [path, await formatMarkdown(text)] as const,
  );
  const preset = JSON.stringify(renovatePreset(builtInMatrix), null, 2);
  const schema = JSON.stringify(pluginSchema(), null, 2);
  return new Map([
    ...(await Promise.all(formatted)),
    ["docs/upgrade.svg", upgradePicture()],
    ["docs/preview.svg", previewPicture()],
    ["docs/rollback.svg", rollbackPicture()],
    [renovatePresetPath, await format(preset, { parser: "json", printWidth: 100 })],
    [pluginSchemaPath, await format(schema, { parser: "json", printWidth: 100 })],
  ]);
}

/** A screen of the real `pulumi up` on the sandbox, copied from a terminal. */
function upgradePicture(): string {
  return drawTerminal(readText("scripts/demo/upgrade-screen.txt").trimEnd().split("\n"), 100);
}

/** The recorded preview of two minors, on a simulated cluster with 190 workloads. */
function previewPicture(): string {
  const screen = readText("test/simulation/screens/large-minors.txt").trimEnd();
  const lines = screen.split("\n").flatMap((line) => withSeverityColour(wrapLine(line, 100)));
  return drawTerminal(["$ pulumi preview  # on a simulated cluster", ...lines], 100);
}

/** Pulumi prints the word `warning:` in yellow. */
function withSeverityColour(lines: readonly string[]): readonly string[] {
  return lines.map((line) => line.replace(/^warning:/, "\u001b[38;5;3m$&\u001b[0m"));
}

/** The recorded screens of a simulated run, up to its first advice, and of the preview that this leads to. */
function rollbackPicture(): string {
  const failure = readText("test/simulation/screens/automatic-rollback.txt");
  const lines = [
    "$ pulumi up  # on a simulated cluster",
    ...failure.slice(0, failure.indexOf("\nThe change is held")).split("\n"),
    "",
    "$ pulumi config set talosVersion 1.13.4 && pulumi up",
    readText("test/simulation/screens/way-back.txt").trimEnd(),
  ];
  return drawTerminal(
    lines.flatMap((line) => wrapLine(line, 100)),
    100,
  );
}

/** Only the commands are generated, from the definitions that `--help` prints. */
function commandLinePage(): string {
  const common = findCommonFlags();
  const isCommon = ([name, flag]: NamedFlag): boolean =>
    common.some(([other, { description }]) => other === name && description === flag.description);
  const text = [
    table(
      ["Command", "What it does"],
      allCommands.map(({ name, summary }) => [`[\`${name}\`](#${name})`, summary]),
    ),
    "## Common flags",
    listFlags(common),
    ...allCommands.map((command) => describeCommand(command, isCommon)),
  ];
  return withSection(readText("docs/command-line.md"), "commands", text.join("\n\n"));
}

type NamedFlag = readonly [name: string, flag: Flag];

/** For each name, the description that most commands share. */
function findCommonFlags(): readonly NamedFlag[] {
  const all = allCommands.flatMap(({ flags }) => Object.entries(flags));
  const shared = [...groupBy(all, ([name, { description }]) => `${name} ${description}`).values()]
    .filter(({ length }) => length > 1)
    .toSorted((left, right) => right.length - left.length)
    .map(([flag]) => flag);
  return [...groupBy(shared, ([name]) => name).values()].map(([flag]) => flag);
}

function describeCommand(command: Command, isCommon: (flag: NamedFlag) => boolean): string {
  const { name, positional, examples, exitCodes = defaultExitCodes } = command;
  const flags = Object.entries(command.flags);
  const common = flags.filter(isCommon).map(([flag]) => `\`--${flag}\``);
  const lines = examples.map(([line, description]) => `# ${description}\n${invocation} ${line}`);
  return [
    `## ${name}`,
    positional ? `\`${usage(command)}\`` : "",
    ["```sh", ...lines, "```"].join("\n"),
    positional ? `- \`${positional.name}\`: ${escapeMarkdown(positional.description)}` : "",
    listFlags(flags.filter((flag) => !isCommon(flag))),
    common.length === 0 ? "" : `Common flags: ${common.join(", ")}.`,
    `Exit codes: ${exitCodes}`,
  ].join("\n\n");
}

function listFlags(flags: readonly NamedFlag[]): string {
  return bulleted(
    flags.map(
      ([name, flag]) =>
        `\`${flagUsage(name, flag)}\`: ${escapeMarkdown(flag.description).replace(hazards.join(", "), "one of the [hazards](reference.md#hazards)")}`,
    ),
  );
}

function describeSeverity({
  code,
  severity,
  hazard,
}: Pick<Advisory, "code" | "severity" | "hazard">): string {
  if (hazard !== undefined) return `${severity}; warning if \`${hazard}\` is allowed`;
  return severity === "warning" && isOverrulable(code)
    ? "warning; blocker if a later patch fixes it"
    : severity;
}

/** The table of advisories. test/docs/write-findings.ts writes the other findings. */
function findingsPage(): string {
  const rows = builtInMatrix.advisories.map(
    ({ code, severity, hazard, message, remedy, source }) => [
      `[\`${code}\`](${source})`,
      describeSeverity({ code, severity, hazard }),
      escapeMarkdown(message),
      escapeMarkdown(remedy),
    ],
  );
  const advisories = table(["Code", "Severity", "Meaning", "Remedy"], rows);
  return withSection(readText("docs/findings.md"), "advisories", advisories);
}

/** Only the table of verification levels is generated. */
function environmentPage(): string {
  const detected = JSON.parse(readText("test/simulation/noticed-defects.json")) as Readonly<
    Record<string, readonly VerificationLevel[]>
  >;
  const header = ["Snapshot defect", ...verificationLevels.map((level) => `\`${level}\``)];
  const rows = Object.entries(detected).map(([defect, levels]) => [
    defect,
    ...verificationLevels.map((level) => (levels.includes(level) ? "yes" : "no")),
  ]);
  return withSection(readText("docs/environment.md"), "verification levels", table(header, rows));
}

/** Only the example of an error is generated, from the recorded screen of a simulated run. */
function troubleshootingPage(): string {
  const screen = readText("test/simulation/screens/automatic-rollback.txt").trimEnd();
  const lines = screen.slice(screen.search(/^error: /m)).split("\n");
  const block = ["```text", ...lines, "```"].join("\n");
  return withSection(readText("docs/troubleshooting.md"), "failure", block);
}

function readText(path: string): string {
  return readFileSync(join(projectRoot(), path), "utf8");
}

/** The source files of the public types. */
const declared = {
  resource: "provider/resource.ts",
  state: "provider/model/state.ts",
  gate: "provider/model/gate.ts",
  addOn: "provider/model/add-on.ts",
  upgrade: "components/cluster-upgrade.ts",
  schedule: "components/backup-schedule/schedule-settings.ts",
} as const;

type Source = keyof typeof declared;

/** The source files of the string unions whose values the page lists. */
const choices: Readonly<Record<string, string>> = {
  DrainPolicy: "provider/model/request.ts",
  FallbackKind: "provider/model/fallback.ts",
  PdbRelease: "provider/model/add-on.ts",
  RebootMode: "provider/model/request.ts",
  Role: "provider/model/node.ts",
  UpgradeType: "provider/model/request.ts",
  VerificationLevel: "provider/model/backup-settings.ts",
};

const settings = `## Stack settings

\`new ClusterUpgrade("cluster", stackSettings())\` passes each stack setting as the argument of the same name. Secrets stay secret. An unknown setting is an error.

| If | Use |
| --- | --- |
| some settings of the project belong to your own program | \`stackSettings({ own: ["domain", "machines"] })\` |
| the settings have a namespace of their own: \`cluster:talosVersion\` | \`stackSettings({ namespace: "cluster" })\` |
| your program sets an argument itself | \`{ ...stackSettings(), nodes }\` |

- In \`Pulumi.<stack>.yaml\`, settings go under the one \`config:\` line. The project's name as prefix is optional.
- To set a list item or a field of an object, run \`pulumi config set --path 'maintenanceWindows[0].start' 22:00\`.
- An object in the stack replaces the object of the same name in \`Pulumi.yaml\`; they are not merged, so repeat the keys that you want to keep. The preview of an upgrade warns of dropped keys of \`drain\`, \`lease\` and \`timeouts\`.
- A list also accepts a single value (\`pulumi config set allow control-plane-downtime\`) or JSON. To change such a list, set all of it again, because \`--path 'allow[1]'\` discards it.
- Write any duration with a unit: \`90s\`, \`1h30m\`, \`48 h\`, \`1.5d\` or \`1w\`. A setting whose name ends in \`Seconds\` also accepts a bare number.
- A label selector is a string as for \`kubectl -l\`, a map of labels (\`Labels\`) as in a pod's \`nodeSelector\`, or an object with \`matchLabels\` and \`matchExpressions\`.
- Integers and booleans are accepted as strings, and the reverse.
- In every path, \`~/\` is the home directory.
- A talosconfig or kubeconfig may be base64-encoded.

A preview compares the settings with the arguments that the resource receives, and warns of those that have no effect.

A safety setting that the program does not read, for example under another project's prefix, stops an upgrade with \`SETTING_NOT_READ\`. These are ${safetyArguments.map((name) => `\`${name}\``).join(", ")}. So does any argument that is outside \`config:\` in a stack file or in \`Pulumi.yaml\`, or that is set both with and without the project's prefix. A rollback still runs. There is only a warning where the program may use the setting for something else: if it reads its settings one by one, and for \`nodes\` and \`nodeSelector\`, unless they are in a foreign namespace that also sets a version. If a safety setting is meant for something else, list its full key: \`stackSettings({ own: ["app:nodes"] })\`.`;

/** The page docs/arguments.md: all arguments and outputs, from their doc comments. */
function argumentsPage(): string {
  return [
    "# Arguments and outputs",
    "Generated from the code by `npm run docs`; `npm test` checks that it is current.",
    "## Arguments",
    "These are the arguments of `ClusterUpgrade`, from `pulumi-talos-upgrade/components`. You need the two versions and a talosconfig; the rest is optional.",
    ...groupedArguments(),
    settings,
    "## Outputs",
    listMembers("upgrade", "ClusterUpgrade"),
    "`pulumi up --plan` rejects an export that differs from the saved plan. `lastUpgrade` is safe to export, because it is unknown in the preview of an upgrade. The template's `index.js` shows how to export the others.",
    "Pulumi accepts only about 48 kB of outputs from a failed run. On a large cluster, `report` is then omitted, and `nodes` is truncated until the next update or refresh.",
    "## TalosClusterVersion",
    'The resource inside `ClusterUpgrade`, from `pulumi-talos-upgrade`. Pulumi shows it as `Talos`. It has the same arguments except `clusterStack` and `clusterStackOutputs`, and the same outputs except `cluster`. Its `gate` is undefined while the gate is open, so read `gate?.state ?? "open"` in code that serves both.',
    "## Types of arguments",
    ...[
      "ClientConfigurationArgs",
      "BackupArgs",
      "FolderStoreArgs",
      "S3StoreArgs",
      "ModuleStoreArgs",
    ].map(group("resource")),
    ...["BackupEncryptionArgs", "RetentionArgs", "WorkersArgs"].map(group("resource")),
    ...["DrainArgs", "TimeoutsArgs", "MaintenanceWindowArgs", "LeaseArgs"].map(group("resource")),
    ...["AfterArgs", "NodeOverrideArgs", "LabelSelectorArgs"].map(group("resource")),
    ...["HealthCheckArgs", "HooksArgs", "HookArgs", "SilencesArgs"].map(group("resource")),
    group("upgrade")("ClusterStackOutputs"),
    ...["AddOn", "PodMatcher", "PodRule", "ResourceRule", "PrimaryRule"].map(group("addOn")),
    ...["PdbRule", "Unchecked", "Advice", "AddOnReleases"].map(group("addOn")),
    "## Types of outputs",
    ...[
      "NodeState",
      "LastUpgrade",
      "BackupState",
      "UpgradeBackup",
      "FallbackState",
      "TalosctlState",
    ].map(group("state")),
    group("state")("UpgradeReport"),
    ...["Gate", "AwaitedStack", "Pause", "VersionHistory", "Outage"].map(group("gate")),
    "## EtcdBackupSchedule",
    "From `pulumi-talos-upgrade/components`.",
    section("schedule", "EtcdBackupScheduleArgs"),
    group("schedule")("ScheduledStore"),
  ].join("\n\n");
}

/** Arguments that no group lists are the rare ones, and come last. */
function groupedArguments(): readonly string[] {
  const members = [
    ...read("resource", "TalosClusterVersionArgs").members,
    ...read("upgrade", "ClusterUpgradeArgs").members,
  ];
  const listed = Object.values(argumentGroups).flat();
  const rest = members.map(({ name }) => name).filter((name) => !listed.includes(name));
  return Object.entries({ ...argumentGroups, Advanced: rest }).flatMap(([title, names]) => [
    `### ${title}`,
    names
      .flatMap((name) => members.filter((member) => member.name === name))
      .map(describeMember)
      .join("\n"),
  ]);
}

function group(source: Source): (name: string) => string {
  return (name) => `### ${name}\n\n${section(source, name)}`;
}

function section(source: Source, name: string): string {
  const { documentation } = read(source, name);
  return [documentation, listMembers(source, name)].filter((part) => part !== "").join("\n\n");
}

function listMembers(source: Source, name: string): string {
  return read(source, name).members.map(describeMember).join("\n");
}

function describeMember({ name, type, isRequired, documentation }: Member): string {
  const need = isRequired ? "" : ", optional";
  return `- \`${name}\` (${code(type)}${need})${documentation === "" ? "" : `: ${documentation}`}`;
}

/** Only types are code, not the words between them. */
function code(type: string): string {
  const file = choices[type];
  const spelled =
    file === undefined ? plainType(type) : readChoices(readSource(file), type).join(" or ");
  return spelled
    .split(/(list of | or )/)
    .map((part, index) => (index % 2 === 1 || part === "" ? part : `\`${part}\``))
    .join("");
}

/** Without Pulumi's wrappers. The description of a string says more than a union of its patterns. */
function plainType(type: string): string {
  if (type.startsWith("list of ") && type.includes("${")) return "list of string";
  const unwrapped = type.replace(/pulumi\.Input<\s*((?:[^<>]|Record<[^<>]*>)*?)\s*>/g, "$1");
  return unwrapped === type ? type : plainType(unwrapped);
}

function read(source: Source, name: string): ReturnType<typeof readDeclaration> {
  return readDeclaration(readSource(declared[source]), name);
}

function readSource(file: string): string {
  return readFileSync(join(projectRoot(), file), "utf8");
}

/** One line for each verdict, with its names. */
function describeOverruling(definitions: Readonly<Record<string, Overruling>>): string[] {
  const verdictOf = (overruling: Overruling): string => {
    if (overruling === "overrulable") return "Can be overruled";
    const { protects, ownEntry } = overruling;
    return `Cannot, to protect ${protects}${ownEntry ? ` (see \`${ownEntry}\`)` : ""}`;
  };
  const groups = groupBy(Object.entries(definitions), ([, overruling]) => verdictOf(overruling));
  return [...groups]
    .map(
      ([verdict, entries]) => `${verdict}: ${entries.map(([name]) => `\`${name}\``).join(", ")}.`,
    )
    .toSorted();
}

/** The page docs/reference.md: all checks, entries of `allow` and errors, from the code. */
function referencePage(): string {
  return [
    "# Checks, entries of allow and errors",
    "Generated from the code by `npm run docs`; `npm test` checks that it is current. Codes in lower case that a preview prints are [findings](findings.md).",
    "## Checks\n\nA check passes, fails with a reason, or is skipped with a reason.",
    bulleted(checks.map(titled)),
    "## Overruling\n\nThe entry `overrule:<name>@<requested version>` in `allow` turns a [blocker](findings.md), a check or a signal into a warning. It applies to the whole upgrade that installs this version, and to later reboots on it. If a check is overruled, the built-in checks replace `talosctl health`. The signals `pod-network`, `endpoint` and `node-pressure` are not observed while they are overruled.",
    "Checks:",
    bulleted(describeOverruling(checkOverruling)),
    "Signals:",
    bulleted(describeOverruling(signalOverruling)),
    "Blockers:",
    bulleted(describeOverruling(findingOverruling)),
    "## Entries of allow\n\nAn entry with `@<version>` covers the upgrade that installs this requested version, with all its hops. While that version stays requested, the entry also applies to later changes on it, as the last column says, so remove it after the upgrade. Refusals and errors print that form. The version is optional for the entries marked with \\*: without it, they apply until you remove them. Any other form permits nothing, and blocks the next upgrade until it is corrected. `retry-fallback:<version>` accepts a version that has failed on any node. The result of a run names the entries that had an effect.",
    [
      "| Entry | Permits a run to | Risk | Ends | Still permits on the same version |",
      "| --- | --- | --- | --- | --- |",
      ...Object.entries(entryKinds).map(describeEntry),
    ].join("\n"),
    "### Hazards\n\nA plan names these entries as the hazards of its steps. Allow one only if you have:",
    bulleted(hazards.map((name) => `\`${name}\`: ${entryKinds[name].needs}.`)),
    "## Errors\n\nError codes are stable. Each error starts with the message below, or with a more specific one. It then gives the cause, what has changed so far, and the commands for your stack.",
    table(
      ["Code", "Message", "See"],
      (Object.keys(catalogue) as ErrorCode[]).toSorted().map(describeError),
    ),
  ].join("\n\n");
}

function describeError(code: ErrorCode): readonly string[] {
  const guide = Object.keys(errorGuides).find((link) => errorGuides[link]?.includes(code));
  return [`\`${code}\``, escapeMarkdown(catalogue[code].title), guide ?? ""];
}

function describeEntry([name, kind]: [string, EntryKind]): string {
  const {
    subject = "",
    permits,
    risks,
    lifetime,
    afterwards = "The same, if that version is installed again",
  } = kind;
  const bare = subject === "" ? name : `${name}:${subject}`;
  const entry = entryForm(name as EntryName);
  const mark = lacksVersion(bare) && missingPart(bare) === undefined ? "\\*" : "";
  const cells = [permits(subject), risks].map(escapeMarkdown);
  return `| \`${entry}\`${mark} | ${cells.join(" | ")} | ${lifetimes[lifetime].ends} | ${lifetime === "cluster" ? "The same" : afterwards} |`;
}

function titled({ name, title }: { readonly name: string; readonly title: string }): string {
  return `**${name}**: ${title}.`;
}

function bulleted(lines: readonly string[]): string {
  return lines.map((line) => `- ${line}`).join("\n");
}

if (require.main === module) void writeDocs(projectRoot());
