import { rmSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline/promises";
import { parseArgs } from "node:util";
import { pulumiStack, type PulumiStack } from "../../../scripts/demo/pulumi-stack";
import { getPulumi, getTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { runTalosctl, endpointsOf, type Access } from "./commands";
import { createCluster, stayAlive, type CreatedCluster } from "./create";
import {
  evaluate,
  type PulumiResult,
  type Evidence,
  type Upgrade,
  type Versions,
} from "./evaluate";
import { observeCluster, type ClusterFacts } from "./observe";
import { describeFindings, describeAnonymously, describeNodes } from "./report";
import { startWatching } from "./watch";

const usage = `npm run accept -- --talosconfig FILE [--kubeconfig FILE] [--to TALOS/KUBERNETES] [--allow ENTRY]… [--yes]
npm run accept -- --create 3+1 --from TALOS/KUBERNETES --to TALOS/KUBERNETES [--allow ENTRY]…

Upgrades a live cluster, and checks it with talosctl and kubectl before, during and after the upgrade.

  --talosconfig  access to the cluster
  --create       creates a cluster of virtual machines with talosctl, and destroys it afterwards
  --kubeconfig   default: the one from Talos
  --to           such as 1.13.9/1.35.5; without it, nothing is changed
  --allow        an entry of allow, as a refusal prints it; repeatable
  --yes          skips the confirmation`;

/** This talosctl can read every Talos version. An upgrade uses the talosctl of the requested version. */
const readingVersion = "1.13.0";

interface Options {
  /** Undefined: change nothing. */
  readonly to: Versions | undefined;
  /** Undefined: the cluster is created first. */
  readonly talosconfig: string | undefined;
  readonly create: { readonly nodes: readonly string[]; readonly from: Versions } | undefined;
  readonly kubeconfig: string | undefined;
  readonly allow: readonly string[];
  readonly yes: boolean;
}

/** Returns the exit code: 0 only if everything requested was done and every check passed. */
async function main(commandLine: readonly string[]): Promise<number> {
  const request = parseOptions(commandLine);
  const directory = join(projectRoot(), "scratch", "accept");
  const file = join(directory, "report.txt");
  deleteSecrets(directory);
  // Also runs after Ctrl-C, or if the created cluster cannot be destroyed.
  process.on("exit", () => {
    deleteSecrets(directory);
  });
  // Do not leave an earlier run's report to be read as this one's.
  await rm(file, { force: true });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  let created: CreatedCluster | undefined;
  try {
    created = await create(request, directory);
    const talosconfig = created?.talosconfig ?? request.talosconfig ?? "";
    const access = await openAccess({ ...request, talosconfig }, directory);
    const evidence = await accept(request, access, directory);
    await writeFile(file, describeAnonymously(evidence));
    print(`\n${describeFindings(evidence)}\n`);
    print(`Anonymised report to send in: ${file}`);
    const isDone = request.to === undefined || evidence.upgrade !== undefined;
    return isDone && isPassing(evidence) ? 0 : 1;
  } finally {
    await created?.destroy();
  }
}

async function create(request: Options, directory: string): Promise<CreatedCluster | undefined> {
  if (request.create === undefined) return undefined;
  const { nodes, from } = request.create;
  const [controlPlanes = "", workers = ""] = nodes;
  print(`Creating ${nodes.join("+")} virtual machines with Talos ${from.talos} …`);
  return createCluster({
    talosctl: await getTalosctl(request.to?.talos ?? readingVersion),
    versions: from,
    controlPlanes,
    workers,
    directory: join(directory, "machines"),
  });
}

function parseOptions(commandLine: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...commandLine],
    options: {
      talosconfig: { type: "string" },
      create: { type: "string" },
      from: { type: "string" },
      kubeconfig: { type: "string" },
      to: { type: "string" },
      allow: { type: "string", multiple: true, default: [] },
      yes: { type: "boolean", default: false },
    },
  });
  const { talosconfig, kubeconfig, create: nodes, from, to, allow, yes } = values;
  if ((talosconfig === undefined) === (nodes === undefined))
    throw new Error("Pass either --talosconfig or --create.");
  return {
    talosconfig: talosconfig && resolve(talosconfig),
    create: nodes === undefined ? undefined : parseCreate(nodes, from),
    kubeconfig: kubeconfig && resolve(kubeconfig),
    to: to === undefined ? undefined : parseVersions("--to", to),
    allow,
    yes,
  };
}

function parseCreate(nodes: string, from = ""): Options["create"] {
  const match = /^([1-9])\+(\d)$/.exec(nodes);
  if (match === null)
    throw new Error(`--create ${nodes}: expected control-plane nodes and workers, such as 3+1.`);
  return { nodes: match.slice(1), from: parseVersions("--from", from) };
}

function parseVersions(flag: string, text: string): Versions {
  const match = /^v?(\d+\.\d+\.\d[^/]*)\/v?(\d+\.\d+\.\d[^/]*)$/.exec(text);
  if (match === null)
    throw new Error(`${flag} ${text}: expected Talos/Kubernetes versions, such as 1.13.9/1.35.5.`);
  return { talos: match[1] ?? "", kubernetes: match[2] ?? "" };
}

/** Deletes the copies of secrets, and keeps the backups, their key and the report. */
function deleteSecrets(directory: string): void {
  for (const name of ["state", "home", "stack", "kubeconfig"]) {
    rmSync(join(directory, name), { recursive: true, force: true, maxRetries: 5 });
  }
}

async function openAccess(
  request: Options & { readonly talosconfig: string },
  directory: string,
): Promise<Access> {
  const { talosconfig } = request;
  const version = request.to?.talos ?? readingVersion;
  print(`Getting talosctl ${version} …`);
  const talosctl = await getTalosctl(version);
  const kubeconfig = request.kubeconfig ?? join(directory, "kubeconfig");
  if (request.kubeconfig === undefined) {
    const [endpoint = ""] = await endpointsOf({ talosctl, talosconfig });
    const args = ["-n", endpoint, "kubeconfig", kubeconfig, "--merge=false"];
    const { isGood, errorText } = await runTalosctl({ talosctl, talosconfig }, args);
    if (!isGood)
      throw new Error(`Cannot get a kubeconfig from Talos. Pass --kubeconfig.\n${errorText}`);
  }
  return { talosctl, kubectl: "kubectl", talosconfig, kubeconfig };
}

async function accept(request: Options, access: Access, directory: string): Promise<Evidence> {
  print("Checking the cluster …\n");
  const before = await observeCluster(access, { minutes: 2 });
  print(describeNodes(before));
  const evidence = { request: request.to ?? versionsOf(before), before };
  if (!isPassing(evidence)) {
    print("\nThe cluster is not healthy. Nothing was changed.");
    return evidence;
  }
  const { stack, output } = await openStack(request, evidence.request, { access, directory });
  const preview = await run(stack, output, "preview", "--diff");
  if (!preview.isGood || !(await isConfirmed(request, directory))) {
    print("\nNothing was changed.");
    return { ...evidence, preview };
  }
  return { ...evidence, preview, upgrade: await upgrade(access, before, { stack, output }) };
}

function isPassing(evidence: Evidence): boolean {
  return evaluate(evidence).every(({ isGood }) => isGood);
}

function versionsOf({ nodes }: ClusterFacts): Versions {
  const node = nodes.find(({ isControlPlane }) => isControlPlane);
  return { talos: node?.talos ?? "", kubernetes: node?.kubernetes["kubelet"] ?? "" };
}

interface OpenedStack {
  readonly stack: PulumiStack;
  /** Everything that Pulumi has printed. */
  readonly output: readonly string[];
}

async function openStack(
  request: Options,
  versions: Versions,
  { access, directory }: { readonly access: Access; readonly directory: string },
): Promise<OpenedStack> {
  const output: string[] = [];
  const stack = pulumiStack({
    stack: "accept",
    directory,
    pulumiDirectory: (await getPulumi()).directory,
    talosctl: access.talosctl,
    etcd: undefined,
    backups: join(directory, "backups"),
    proof: "read",
    hazards: request.allow,
    variables: {},
    onOutput: (text) => {
      output.push(text);
      process.stdout.write(text);
    },
  });
  await stack.create(await readFile(access.talosconfig, "utf8"));
  await stack.set({
    talosVersion: versions.talos,
    kubernetesVersion: versions.kubernetes,
    ...(request.kubeconfig === undefined ? {} : { kubeconfigPath: request.kubeconfig }),
  });
  return { stack, output };
}

async function run(
  stack: PulumiStack,
  output: readonly string[],
  ...command: readonly string[]
): Promise<PulumiResult> {
  print(`\n$ pulumi ${command.join(" ")}`);
  const from = output.length;
  const isGood = await stack.show(...command).then(
    () => true,
    () => false,
  );
  const printed = output.slice(from).join("");
  const codes = [...printed.matchAll(/Code: ([A-Z_]+)/g)].map(([, code = ""]) => code);
  return { isGood, codes: [...new Set(codes)] };
}

async function isConfirmed({ to, yes, create }: Options, directory: string): Promise<boolean> {
  if (to === undefined) return false;
  print(`
"pulumi up" will apply this plan, after an etcd backup to ${join(directory, "backups")}.
During the upgrade, kubectl creates a small ConfigMap every few seconds in the namespace default. They are deleted afterwards.`);
  if (yes || create !== undefined) return true;
  if (!process.stdin.isTTY) {
    print("Cannot ask for confirmation without a terminal. Pass --yes to continue.");
    return false;
  }
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question('Type "yes" to upgrade the cluster: ');
  terminal.close();
  return answer.trim() === "yes";
}

async function upgrade(
  access: Access,
  before: ClusterFacts,
  { stack, output }: OpenedStack,
): Promise<Upgrade> {
  // Pulumi receives the Ctrl-C too and stops safely. The cluster must still be checked.
  process.on("SIGINT", stayAlive);
  const watching = startWatching(access, before.nodes);
  const startedAt = performance.now();
  const up = await run(stack, output, "up", "--yes", "--skip-preview");
  const minutes = Math.ceil((performance.now() - startedAt) / 60_000);
  const previewAfterwards = await run(stack, output, "preview", "--expect-no-changes");
  print("\nChecking the cluster again …");
  const after = await observeCluster(access, { minutes: 10, before });
  const seen = await watching.finish();
  process.off("SIGINT", stayAlive);
  return { up, minutes, previewAfterwards, after, seen };
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

main(process.argv.slice(2)).then(
  (code) => {
    process.exitCode = code;
  },
  (error: unknown) => {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n\n${usage}\n`);
    process.exitCode = 1;
  },
);
