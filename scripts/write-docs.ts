import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { format } from "prettier";
import { drawTerminal } from "./demo/draw-terminal";
import { catalogue } from "../provider/errors/catalogue";
import { type Hazard, hazards } from "../provider/model/request";
import { hazardMeanings } from "../provider/plan/refusal";
import { steps } from "../provider/run/steps";
import { checks } from "../provider/verify/checks";
import { type ProofLevel, proofLevels } from "../provider/backup/settings";
import { projectRoot } from "./project-root";
import { type Member, readChoices, readDeclaration } from "./read-declaration";

/** Writes the generated pages into the repository. */
async function writeDocs(root: string): Promise<void> {
  for (const [path, text] of await generatedPages()) await writeFile(join(root, path), text);
}

/** The text of each generated page after formatting, by path. */
export async function generatedPages(): Promise<ReadonlyMap<string, string>> {
  const pages = {
    "docs/arguments.md": argumentsPage(),
    "docs/reference.md": referencePage(),
    "docs/safety.md": safetyPage(),
  };
  const formatted = Object.entries(pages).map(
    async ([path, text]) =>
      [path, await format(text, { parser: "markdown", printWidth: 100 })] as const,
  );
  return new Map([...(await Promise.all(formatted)), ["docs/upgrade.svg", upgradePicture()]]);
}

/** The progress of an upgrade on a terminal, from test/integration/recording. */
function upgradePicture(): string {
  const [, frame = ""] = /## On the way\n\n([^]*?)\n\n## /.exec(readText(recording)) ?? [];
  return drawTerminal(["$ pulumi up", ...frame.split("\n")], 100);
}

const recording = "test/integration/recording/first-hour.txt";

/** Written by hand, except for its table of proofs. */
function safetyPage(): string {
  const proofs = proofTable(
    JSON.parse(readText("test/simulation/noticed-defects.json")) as Parameters<
      typeof proofTable
    >[0],
  );
  return withPart(readText("docs/safety.md"), "proofs", proofs);
}

/** Which level of proof notices which defect of a snapshot, as Markdown. */
function proofTable(noticed: Readonly<Record<string, readonly ProofLevel[]>>): string {
  const header = [
    "What lies there in place of the snapshot",
    ...proofLevels.map((level) => `\`${level}\``),
  ];
  const rows = Object.entries(noticed).map(([defect, levels]) => [
    defect,
    ...proofLevels.map((level) => (levels.includes(level) ? "noticed" : "no")),
  ]);
  return [header, header.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

/** Replaces the generated part between two marks of a page. */
function withPart(page: string, name: string, text: string): string {
  const [opening, closing] = [
    `<!-- ${name}: written by npm run docs -->`,
    `<!-- end of the ${name} -->`,
  ];
  const [before = "", rest = ""] = page.split(opening);
  const [, after = ""] = rest.split(closing);
  return [before + opening, text, closing + after].join("\n\n");
}

function readText(path: string): string {
  return readFileSync(join(projectRoot(), path), "utf8");
}

/** What users declare, by source file. */
const declared = {
  resource: "provider/resource.ts",
  state: "provider/model/state.ts",
  upgrade: "components/cluster-upgrade.ts",
  clusterStack: "components/cluster-upgrade.ts",
  schedule: "components/backup-schedule/schedule-settings.ts",
} as const;

type Source = keyof typeof declared;

/** Types with a few allowed texts, which the page lists, by source file. */
const choices: Readonly<Record<string, string>> = {
  DrainPolicy: "provider/model/request.ts",
  FallbackKind: "provider/model/fallback.ts",
  ProofLevel: "provider/backup/settings.ts",
  RebootMode: "provider/model/request.ts",
  Role: "provider/model/node.ts",
  UpgradeType: "provider/model/request.ts",
};

const settings = `## Settings of the stack

\`new TalosClusterVersion("cluster", stackSettings())\` makes each setting of the stack the argument of the same name. Secrets stay secrets. A misspelt setting is refused.

| if | write |
| --- | --- |
| some settings of the project belong to your own program | \`stackSettings({ own: ["domain", "machines"] })\` |
| the settings have a namespace of their own: \`cluster:talosVersion\` | \`stackSettings({ namespace: "cluster" })\` |
| your program decides about an argument | \`{ ...stackSettings(), nodes }\` |

To set a list or a part of an object, type \`pulumi config set --path 'maintenanceWindows[0].start' 22:00\`. An object in the stack replaces the object of the same name in \`Pulumi.yaml\`; they are not merged, so repeat the keys that you want to keep. A list also takes one value (\`pulumi config set allow control-plane-downtime\`) or JSON. Change such a list by setting it whole: \`--path 'allow[1]'\` discards it. Whole numbers and booleans are accepted as text, and the reverse. In every path, \`~/\` is the home directory. A talosconfig or kubeconfig may be base64-encoded.

If your program reads settings one by one, a preview warns of those that it leaves out.`;

/** The page docs/arguments.md: all arguments and outputs, from their doc comments. */
function argumentsPage(): string {
  return [
    "# Arguments and outputs",
    "Generated from the code by `npm run docs`; `npm test` checks that it is current. Every mistake in the arguments is told at once, by its property path, before the cluster is touched.",
    settings,
    "## TalosClusterVersion",
    section("resource", "TalosClusterVersionArgs"),
    ...[
      "ClientConfigurationArgs",
      "BackupArgs",
      "FolderStoreArgs",
      "S3StoreArgs",
      "ModuleStoreArgs",
    ].map(group("resource")),
    ...["BackupEncryptionArgs", "RetentionArgs", "WorkersArgs"].map(group("resource")),
    ...["DrainArgs", "TimeoutsArgs", "MaintenanceWindowArgs", "LeaseArgs"].map(group("resource")),
    ...["HealthCheckArgs", "HooksArgs", "HookArgs", "SilencesArgs"].map(group("resource")),
    "### Outputs",
    listMembers("resource", "TalosClusterVersion"),
    ...[
      "NodeState",
      "LastUpgrade",
      "BackupState",
      "UpgradeBackup",
      "FallbackState",
      "TalosctlState",
    ].map(group("state")),
    group("state")("UpgradeReport"),
    "## ClusterUpgrade",
    "From `pulumi-talos-upgrade/components`. It takes all arguments of TalosClusterVersion, and besides:",
    listMembers("upgrade", "ClusterUpgradeArgs"),
    group("clusterStack")("ClusterStackOutputs"),
    "## EtcdBackupSchedule",
    "From `pulumi-talos-upgrade/components`.",
    section("schedule", "EtcdBackupScheduleArgs"),
    group("schedule")("ScheduledStore"),
  ].join("\n\n");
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
  const spelled = file === undefined ? type : readChoices(readSource(file), type).join(" or ");
  return spelled
    .split(/(list of | or )/)
    .map((part, index) => (index % 2 === 1 || part === "" ? part : `\`${part}\``))
    .join("");
}

function read(source: Source, name: string): ReturnType<typeof readDeclaration> {
  return readDeclaration(readSource(declared[source]), name);
}

function readSource(file: string): string {
  return readFileSync(join(projectRoot(), file), "utf8");
}

/** The page docs/reference.md: all steps, checks, hazards and errors, from the code. */
function referencePage(): string {
  return [
    "# Reference",
    "Generated from the code by `npm run docs`; `npm test` checks that it is current.",
    "## Steps\n\nA run takes them in this order and leaves out what is not due. First:",
    numbered(steps.first.map(titled)),
    "Then for each hop of the plan, until none is left:",
    numbered(steps.eachHop.map(titled)),
    "And in the end:",
    numbered(steps.last.map(titled)),
    "## Checks\n\nEach passes, fails with a reason, or is not checked, with a reason.",
    bulleted(checks.map(titled)),
    "## Hazards\n\nA step that carries one runs only when the argument `allow` names it.",
    bulleted(hazards.map(describeHazard)),
    "## Errors\n\nBy their permanent codes. The error itself says why, what has been changed so far and what to do next.",
    bulleted(
      Object.entries(catalogue)
        .toSorted(([left], [right]) => (left < right ? -1 : 1))
        .map(([code, { title }]) => `\`${code}\`: ${title}`),
    ),
  ].join("\n\n");
}

function describeHazard(name: Hazard): string {
  const { means, needs } = hazardMeanings[name];
  return `\`${name}\`: ${means}. It needs ${needs}.`;
}

function titled({ name, title }: { readonly name: string; readonly title: string }): string {
  return `**${name}**: ${title}.`;
}

function numbered(lines: readonly string[]): string {
  return lines.map((line, index) => `${index + 1}. ${line}`).join("\n");
}

function bulleted(lines: readonly string[]): string {
  return lines.map((line) => `- ${line}`).join("\n");
}

if (require.main === module) void writeDocs(projectRoot());
