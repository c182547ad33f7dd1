import assert from "node:assert/strict";
import semver from "semver";
import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import { ClusterError } from "../../../../simulator/cluster/cluster-error";
import { ownedBy } from "../../../../simulator/cluster/kubernetes/owners";
import { templateOf } from "../../../../simulator/cluster/kubernetes/pods";
import { findNode } from "../../../../simulator/cluster/nodes";
import type { KubernetesObject } from "../../../../simulator/cluster/object-store";
import { operations } from "../../../../simulator/cluster/operations";
import { patchImages } from "../../../../simulator/in-process/talosctl/patch";
import { internalsOf } from "../../../../simulator/cluster/internals";
import type { Stack } from "../../cases/existing-stack";
import { patchAs } from "../../cases/shipped-objects";
import { withConfigCommands } from "../../runner/config-commands";
import { minuteMs } from "../applications";
import { byHand } from "../operator";
import { decryptInMemory } from "../../../support/decrypt-in-memory";

const fixedVersion = "<fixed version>";
const changingCommand =
  /pulumi config set|talosctl (?:patch|rollback|apply-config|reboot)|kubectl [^:]*?rollout undo/;

/** The first commands in an error that change something. Neither running again nor accepting the damage is a remedy. */
export function firstRemedy(error: string): readonly string[] {
  const lines = error.replace(/ &&\n */g, " && ").split("\n");
  const first = lines.findIndex((line) => changingCommand.test(line));
  if (first < 0) return [];
  const end = lines.findIndex((line, index) => index > first && !continuesRemedy(line));
  const block = lines.slice(first, end < 0 ? undefined : end).join(" ");
  const commands = block
    // What read-backup pipes to talosctl becomes its file.
    .replace(/(\S+\.age) \| (talosctl .*?--file )\/dev\/stdin/g, "$2$1")
    .split(/(?=\b(?:pulumi|talosctl|kubectl) )/);
  const changes = commands.filter((command) => command.search(changingCommand) === 0);
  return changes.every((command) => command.startsWith("pulumi config set allow")) ? [] : changes;
}

/** A configuration is restored with one instruction for each node. */
function continuesRemedy(line: string): boolean {
  return (
    line.trim().search(changingCommand) === 0 ||
    /the previous configuration of|\| talosctl apply-config/.test(line)
  );
}

/** Runs the commands as an operator would, and returns the request that they leave in the stack. */
export async function applyRemedy(
  stack: Stack,
  request: Properties,
  commands: readonly string[],
): Promise<Properties> {
  if (commands.some((each) => each.includes(fixedVersion))) {
    const kubernetesVersion = semver.inc(String(request["kubernetesVersion"]), "patch") ?? "";
    const completed = commands.map((each) => each.replace(fixedVersion, kubernetesVersion));
    return applyRemedy(stack, { ...request, kubernetesVersion }, completed);
  }
  for (const command of commands.filter((each) => !each.startsWith("pulumi"))) {
    if (command.startsWith("kubectl")) await runKubectl(stack, command);
    else for (const address of addressesIn(command)) await runTalosctl(stack, command, address);
    await stack.wait(5 * minuteMs);
  }
  return withConfigCommands(request, commands.join("\n"));
}

function addressesIn(command: string): readonly string[] {
  return (/(?:-n|--nodes) ([\w.,-]*\w)/.exec(command)?.[1] ?? "").split(",");
}

async function runTalosctl(stack: Stack, command: string, address: string): Promise<void> {
  const { sim } = stack;
  const node = findNode(sim, address) ?? assert.fail(`No node in: ${command}`);
  // The operator repeats a command until a node that keeps rebooting accepts it.
  for (let tries = 0; tries < 60 && !node.isUp; tries += 1) await stack.wait(5_000);
  const file = /--file '?([^\s']+)/.exec(command)?.[1];
  const yaml = file === undefined ? "" : String(await decryptInMemory(sim, stack.files, file));
  const patches = [...command.matchAll(/--patch '([^']*)'/g)].map(([, patch = ""]) => patch);
  const [, verb] = command.split(" ");
  byHand(stack, () => {
    if (verb === "rollback") operations.rollback(sim, node);
    if (verb === "reboot") operations.reboot(sim, node, "default");
    if (verb === "apply-config")
      operations.applyConfiguration(sim, node, { yaml, mode: "staged", dryRun: false });
    for (const patch of patches) patchImages(sim, node, patch);
  });
}

/** The operator repeats a command for five minutes, while rebooting members leave etcd without a leader. */
async function runKubectl(stack: Stack, command: string): Promise<void> {
  for (let tries = 0; tries < 60; tries += 1) {
    try {
      return undoRollout(stack, command);
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      await stack.wait(5_000);
    }
  }
}

function revisionOf({ revision, metadata }: KubernetesObject): number {
  return Number(revision ?? metadata.annotations?.["deployment.kubernetes.io/revision"]);
}

function undoRollout({ sim }: Stack, command: string): void {
  const { store } = internalsOf(sim);
  const [, type = "", name = ""] = /(daemonset|deployment)[/ ]([\w-]+)/i.exec(command) ?? [];
  const isDeployment = type.toLowerCase() === "deployment";
  const namespace = /(?:-n|--namespace)[ =]([\w-]+)/.exec(command)?.[1];
  const workload = store.get(isDeployment ? "Deployment" : "DaemonSet", namespace, name);
  assert.ok(workload, `No workload in: ${command}`);
  const history = ownedBy(store.list(isDeployment ? "ReplicaSet" : "ControllerRevision"), workload);
  const previous = history
    .map(revisionOf)
    .toSorted((a, b) => a - b)
    .at(-2);
  const wanted = Number(/--to-revision[ =](\d+)/.exec(command)?.[1] ?? previous);
  const revision = history.find((each) => revisionOf(each) === wanted);
  assert.ok(revision, `No revision for: ${command}`);
  const template = templateOf(revision);
  delete template.metadata?.labels?.["pod-template-hash"];
  const patch = revision.data ?? { spec: { template: { ...template, $patch: "replace" } } };
  patchAs(sim, "kubectl", workload, patch);
}
