import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  leaseFacts,
  type LeaseObject,
} from "../../../provider/adapters/kubernetes/kubernetes-leases";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { Gate } from "../../../provider/model/gate";
import type { StackUpdate } from "../../../provider/ports/stacks";
import { projectRoot } from "../../../scripts/project-root";
import { inProcessPorts } from "../../../simulator/in-process";
import { talosconfig } from "../../simulation/runner/fixture";
import { simulatedStack, type SimulatedStack } from "../../simulation/simulated-stack";

const hourMs = 3_600_000;
export const old = "1.13.0";
export const names = ["demo-control-plane-1", "demo-worker-1", "demo-worker-2", "demo-worker-3"];
export const base = {
  kubernetesVersion: "1.34.1",
  allow: ["control-plane-downtime"],
  timeouts: { recoverySeconds: 60, verifySeconds: 120 },
};

export const fileOf = (name: string): string =>
  readFileSync(join(projectRoot(), "test/integration/compatibility", `${name}.json`), "utf8");

interface Resource {
  readonly id: string;
  readonly inputs: Properties;
  readonly outputs: Properties;
  readonly initErrors?: readonly string[];
}

interface Export {
  readonly deployment: { readonly resources: readonly [Resource] };
}

export const resourceIn = (text: string): Resource =>
  (JSON.parse(text) as Export).deployment.resources[0];

export const talosOn = ({ sim }: SimulatedStack): readonly string[] =>
  [...sim.nodes.values()].map(({ running }) => running.talosVersion);

export const upgradeTo = async (
  stack: SimulatedStack,
  talosVersion: string,
  more: Properties = {},
): Promise<string | undefined> =>
  (await stack.job({ ...base, talosVersion, __urn: stack.state.inputs["__urn"], ...more })).code;

/** Today's simulation of a cluster whose nodes run these versions, with the stored state and Lease. */
export async function restore(
  name: string,
  { versions, hours, lease }: { versions: readonly string[]; hours: number; lease?: string },
): Promise<SimulatedStack> {
  const nodes = names.map((node, index) => ({
    name: node,
    role: index === 0 ? ("controlplane" as const) : ("worker" as const),
    talosVersion: versions[index] ?? old,
  }));
  const stack = simulatedStack({ controlPlanes: 1, workers: 3, workloads: [], nodes, seed: 7 });
  const { kubernetes, leases } = inProcessPorts(stack.sim, { talosctlVersion: old });
  const stored = resourceIn(fileOf(name));
  // The simulator may generate other identifiers than it did then.
  const uuids = [...stack.sim.nodes.values()].map((node) => node.uuid).toSorted();
  const replacements = new Map([
    [stored.id, await stack.settle(kubernetes.clusterUid())],
    ...(stored.outputs["systemUuids"] as string[]).map((uuid, at) => [uuid, uuids[at]] as const),
    ['"removed"', JSON.stringify(await talosconfig())],
  ]);
  const read = (file: string): string =>
    fileOf(file).replace(/[\da-f-]{36}|"removed"/g, (text) => replacements.get(text) ?? text);
  const { id, inputs, outputs, initErrors } = resourceIn(read(name));
  Object.assign(stack.state, { id, inputs, outputs, hasFailed: initErrors !== undefined });
  if (lease !== undefined)
    await stack.settle(leases.create(leaseFacts(JSON.parse(read(lease)) as LeaseObject)));
  await stack.wait(hours * hourMs - stack.clock.now());
  return stack;
}

/** What production does at hour 47, when the canary has this state. */
export async function follow(
  canary: Canary,
  talosVersion: string,
  soak: string,
): Promise<{ runs: string | undefined; gate: Gate }> {
  const production = simulatedStack(
    { controlPlanes: 1, workers: 0, workloads: [], talosVersion: old, seed: 2 },
    {
      stacks: {
        exportStack: () => Promise.resolve({ kind: "state", text: canary.text }),
        readUpdates: () => Promise.resolve({ kind: "updates", updates: canary.updates }),
      },
    },
  );
  await upgradeTo(production, old);
  await production.wait(47 * hourMs - production.clock.now());
  const after = { stacks: ["canary"], soak };
  // A stored canary runs Talos 1.13.8, which the release data refuses for these nodes.
  const allow = ["control-plane-downtime", "overrule:iscsi-records-unreadable@1.13.8"];
  assert.equal(await upgradeTo(production, talosVersion, { after, allow }), "done");
  return { runs: talosOn(production)[0], gate: production.state.outputs["gate"] as Gate };
}

export interface Canary {
  readonly text: string;
  readonly updates: readonly StackUpdate[];
}
