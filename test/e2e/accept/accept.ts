import { rmSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline/promises";
import { parseArgs } from "node:util";
import { pulumiStack, type PulumiStack } from "../../../scripts/demo/pulumi-stack";
import { getPulumi, getTalosctl } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import { askTalos, endpointsOf, type Access } from "./commands";
import { createCluster, stayAlive, type CreatedCluster } from "./create";
import { judge, type Ended, type Evidence, type Upgrade, type Versions } from "./evaluate";
import { look, type ClusterFacts } from "./observe";
import { describeFindings, describeForOthers, describeNodes } from "./report";
import { startWatching } from "./watch";

const usage = `npm run accept -- --talosconfig FILE [--kubeconfig FILE] [--to TALOS/KUBERNETES] [--allow HAZARD]… [--yes]
npm run accept -- --create 3+1 --from TALOS/KUBERNETES --to TALOS/KUBERNETES [--allow HAZARD]…

Upgrades a live cluster and has talosctl and kubectl alone judge it: before, meanwhile and afterwards.

  --talosconfig  the way into the cluster
  --create       makes a cluster of virtual machines with talosctl, and takes it down at the end
  --kubeconfig   default: the one from Talos
  --to           such as 1.13.9/1.35.5; without it the cluster is only looked at
  --allow        accepts a hazard of the plan by its name; repeatable
  --yes          changes the cluster without a question`;

/** This talosctl reads every version of Talos. To upgrade, the talosctl of the requested version is used. */
const readingVersion = "1.13.0";

interface Requested {
  /** Undefined: change nothing. */
  readonly to: Versions | undefined;
  /** Undefined: the cluster is made first. */
  readonly talosconfig: string | undefined;
  readonly create: { readonly nodes: readonly string[]; readonly from: Versions } | undefined;
  readonly kubeconfig: string | undefined;
  readonly allow: readonly string[];
  readonly yes: boolean;
}

/** Returns the exit code: 0 only if everything that was asked for was done and nothing is wrong. */
async function main(commandLine: readonly string[]): Promise<number> {
  const request = parseRequested(commandLine);
  const folder = join(projectRoot(), "scratch", "accept");
  const file = join(folder, "report.txt");
  clear(folder);
  // Also after a Ctrl-C, or if the created cluster cannot be taken down.
  process.on("exit", () => {
    clear(folder);
  });
  // A report of an earlier run would mislead.
  await rm(file, { force: true });
  await mkdir(folder, { recursive: true, mode: 0o700 });
  let created: CreatedCluster | undefined;
  try {
    created = await create(request, folder);
    const talosconfig = created?.talosconfig ?? request.talosconfig ?? "";
    const access = await openAccess({ ...request, talosconfig }, folder);
    const evidence = await accept(request, access, folder);
    await writeFile(file, describeForOthers(evidence));
    say(`\n${describeFindings(evidence)}\n`);
    say(`To send in, without names and addresses: ${file}`);
    const isDone = request.to === undefined || evidence.upgrade !== undefined;
    return isDone && isWell(evidence) ? 0 : 1;
  } finally {
    await created?.destroy();
  }
}

async function create(request: Requested, folder: string): Promise<CreatedCluster | undefined> {
  if (request.create === undefined) return undefined;
  const { nodes, from } = request.create;
  const [controlPlanes = "", workers = ""] = nodes;
  say(`Creating ${nodes.join("+")} virtual machines with Talos ${from.talos} …`);
  return createCluster({
    talosctl: await getTalosctl(request.to?.talos ?? readingVersion),
    versions: from,
    controlPlanes,
    workers,
    folder: join(folder, "machines"),
  });
}

function parseRequested(commandLine: readonly string[]): Requested {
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
    throw new Error("Write either --talosconfig or --create.");
  return {
    talosconfig: talosconfig && resolve(talosconfig),
    create: nodes === undefined ? undefined : parseCreate(nodes, from),
    kubeconfig: kubeconfig && resolve(kubeconfig),
    to: to === undefined ? undefined : parseVersions("--to", to),
    allow,
    yes,
  };
}

function parseCreate(nodes: string, from = ""): Requested["create"] {
  const match = /^([1-9])\+(\d)$/.exec(nodes);
  if (match === null)
    throw new Error(`--create ${nodes}: write control-plane nodes and workers, such as 3+1.`);
  return { nodes: match.slice(1), from: parseVersions("--from", from) };
}

function parseVersions(flag: string, text: string): Versions {
  const match = /^v?(\d+\.\d+\.\d[^/]*)\/v?(\d+\.\d+\.\d[^/]*)$/.exec(text);
  if (match === null)
    throw new Error(`${flag} ${text}: write Talos/Kubernetes, such as 1.13.9/1.35.5.`);
  return { talos: match[1] ?? "", kubernetes: match[2] ?? "" };
}

/** Deletes copies of secrets. Backups and the report stay. */
function clear(folder: string): void {
  for (const name of ["state", "home", "stack", "kubeconfig"]) {
    rmSync(join(folder, name), { recursive: true, force: true, maxRetries: 5 });
  }
}

async function openAccess(
  request: Requested & { readonly talosconfig: string },
  folder: string,
): Promise<Access> {
  const { talosconfig } = request;
  const version = request.to?.talos ?? readingVersion;
  say(`Getting talosctl ${version} …`);
  const talosctl = await getTalosctl(version);
  const kubeconfig = request.kubeconfig ?? join(folder, "kubeconfig");
  if (request.kubeconfig === undefined) {
    const [endpoint = ""] = await endpointsOf({ talosctl, talosconfig });
    const fetching = ["-n", endpoint, "kubeconfig", kubeconfig, "--merge=false"];
    const { isGood, complaint } = await askTalos({ talosctl, talosconfig }, fetching);
    if (!isGood) throw new Error(`Talos hands out no kubeconfig; name one.\n${complaint}`);
  }
  return { talosctl, kubectl: "kubectl", talosconfig, kubeconfig };
}

async function accept(request: Requested, access: Access, folder: string): Promise<Evidence> {
  say("Looking at the cluster …\n");
  const before = await look(access, { minutes: 2 });
  say(describeNodes(before));
  const evidence = { request: request.to ?? versionsOf(before), before };
  if (!isWell(evidence)) {
    say("\nThe cluster is not well. Nothing was changed.");
    return evidence;
  }
  const { stack, output } = await openStack(request, evidence.request, { access, folder });
  const preview = await run(stack, output, "preview", "--diff");
  if (!preview.isGood || !(await isWanted(request, folder))) {
    say("\nNothing was changed.");
    return { ...evidence, preview };
  }
  return { ...evidence, preview, upgrade: await upgrade(access, before, { stack, output }) };
}

function isWell(evidence: Evidence): boolean {
  return judge(evidence).every(({ isGood }) => isGood);
}

function versionsOf({ nodes }: ClusterFacts): Versions {
  const node = nodes.find(({ isControlPlane }) => isControlPlane);
  return { talos: node?.talos ?? "", kubernetes: node?.kubernetes["kubelet"] ?? "" };
}

interface Stage {
  readonly stack: PulumiStack;
  /** Everything that Pulumi has printed. */
  readonly output: readonly string[];
}

async function openStack(
  request: Requested,
  versions: Versions,
  { access, folder }: { readonly access: Access; readonly folder: string },
): Promise<Stage> {
  const output: string[] = [];
  const stack = pulumiStack({
    stack: "accept",
    folder,
    pulumiDirectory: (await getPulumi()).directory,
    talosctl: access.talosctl,
    etcd: undefined,
    backups: join(folder, "backups"),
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
): Promise<Ended> {
  say(`\n$ pulumi ${command.join(" ")}`);
  const from = output.length;
  const isGood = await stack.show(...command).then(
    () => true,
    () => false,
  );
  const printed = output.slice(from).join("");
  const codes = [...printed.matchAll(/Code: ([A-Z_]+)/g)].map(([, code = ""]) => code);
  return { isGood, codes: [...new Set(codes)] };
}

async function isWanted({ to, yes, create }: Requested, folder: string): Promise<boolean> {
  if (to === undefined) return false;
  say(`
This is what "pulumi up" will do now, after an etcd backup to ${join(folder, "backups")}.
Meanwhile kubectl writes a small ConfigMap each second into the namespace default; they are deleted in the end.`);
  if (yes || create !== undefined) return true;
  if (!process.stdin.isTTY) {
    say("There is no terminal to ask at: add --yes to go on.");
    return false;
  }
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question('Write "yes" to change the cluster: ');
  terminal.close();
  return answer.trim() === "yes";
}

async function upgrade(
  access: Access,
  before: ClusterFacts,
  { stack, output }: Stage,
): Promise<Upgrade> {
  // Pulumi gets the Ctrl-C too and stops safely. The cluster must still be judged.
  process.on("SIGINT", stayAlive);
  const watching = startWatching(access, before.nodes);
  const began = performance.now();
  const up = await run(stack, output, "up", "--yes", "--skip-preview");
  const minutes = Math.ceil((performance.now() - began) / 60_000);
  const previewAfterwards = await run(stack, output, "preview", "--expect-no-changes");
  say("\nLooking at the cluster again …");
  const after = await look(access, { minutes: 10, before });
  const seen = await watching.finish();
  process.off("SIGINT", stayAlive);
  return { up, minutes, previewAfterwards, after, seen };
}

function say(text: string): void {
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
