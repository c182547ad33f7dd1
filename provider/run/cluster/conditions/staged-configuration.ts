import { joinMessages, msg, type Message } from "../../../errors/message";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { Node } from "../../../model/node";
import { readStaged } from "../../../observe/configuration-reader";
import { digestConfiguration } from "../../../observe/staged-configuration";
import type { TalosApi } from "../../../ports";
import { modeOf, redactValues, validateConfiguration } from "../../../preflight/read-rejected";
import { followNode } from "../../job/connection/follow-node";
import { jobCache, type RunState } from "../../job/run-state";
import type { Condition } from "../../../verify/await-conditions";
import { isOverruled } from "../../job/allow/overruling";
import { offerToOverrule } from "../checks/checks";

/** A configuration that is being tried makes the one on disk look staged, by default for a minute. */
const tryModeMs = 90_000;

/** Each plan has its own `Node` objects. */
const validated = jobCache(() => new WeakSet<Node>());

/** The reboot activates only the configuration that the node's change was planned with, and that one is valid. */
export function stagedConfigurationIsChecked(run: RunState, node: Node): Condition {
  return {
    what: "its staged machine configuration to be checked",
    intervalMs: 5_000,
    deadline: {
      ms: tryModeMs,
      error: () =>
        new UpgradeError("STAGED_CONFIGURATION_CHANGED", { values: { node: node.name } }),
    },
    probe: async () => {
      const { address } = await followNode(run.ports, { node: node.name, address: node.address });
      if (!(await bootsAsPlanned(run.ports.talos, { ...node, address })))
        return { kind: "waiting", reason: "it has changed since the plan was made" };
      if (node.staged === undefined || validated(run).has(node)) return { kind: "passed" };
      const error = await validateStaged(run, { ...node, address });
      if (error !== undefined) return { kind: "failed", error };
      validated(run).add(node);
      return { kind: "passed" };
    },
  };
}

/** Whether the next boot uses the staged configuration that was observed, or else the active one. Throws PortError. */
export async function bootsAsPlanned(
  talos: TalosApi,
  { address, staged, configurationDigest }: Node,
): Promise<boolean> {
  const persistent = await talos.persistentConfiguration(address);
  if (persistent === undefined) return true;
  if (digestConfiguration(persistent) === (staged?.digest ?? configurationDigest)) return true;
  if (staged !== undefined) return false;
  const active = await talos.machineConfiguration(address);
  return readStaged(talos, { active, persistent }).staged === undefined;
}

/**
 * The configuration may have been staged after the preflight checks. Talos has validated it only for the running
 * version (v1.13.0 …/v1alpha1_server.go, ApplyConfiguration).
 */
async function validateStaged(run: RunState, node: Node): Promise<UpgradeError | undefined> {
  const text = await run.ports.talos.persistentConfiguration(node.address);
  if (text === undefined) return undefined;
  const problem = await validateConfiguration(run.ports.talosctl, text, modeOf(node));
  const findings =
    (await run.checkStaged?.({ ...run.snapshot, nodes: [node] }, run.planned.plan)) ?? [];
  const blockers: { code: string; message: Message }[] = findings.filter(
    ({ severity }) => severity === "blocker",
  );
  if (problem !== undefined) {
    const message = msg`The target's talosctl rejects it: ${redactValues(problem)}.`;
    blockers.unshift({ code: "configuration-rejected", message });
  }
  const remaining = blockers.filter(({ code }) => !isOverruled(run, code));
  if (remaining.length === 0) return undefined;
  const reasons = remaining.map(({ message }) => message);
  const codes = remaining.map(({ code }) => code);
  return new UpgradeError("STAGED_CONFIGURATION_REJECTED", {
    values: {
      node: node.name,
      reason: joinMessages(reasons, " "),
      accept: offerToOverrule(run, codes),
    },
  });
}
