// The simulator runs no shell. A pod whose arguments are all network checks gets the results that its tools would have.
import { reconcileAfter } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { defectsOfKind } from "../defects/passive-defects";
import { apiServiceAddress, type Client, connect, resolves } from "./pod-connections";

/** From the pod's creation to its end, as measured on real nodes. */
const runMs = 2_000;
/** Two attempts of three seconds. */
const timeoutMs = 6_000;

/** The kubelet gives every pod the variables of the Service `kubernetes` (pkg/kubelet/kubelet_pods.go, getServiceEnvVarMap). */
const variables: Readonly<Record<string, string>> = {
  KUBERNETES_SERVICE_HOST: apiServiceAddress,
  KUBERNETES_SERVICE_PORT: "443",
};

interface Container {
  readonly image: string;
  readonly args?: readonly string[];
}

export interface CheckRun {
  readonly endsAt: number;
  /** The termination message: `<index> <outcome>` for each check. */
  readonly message: string;
}

const runs = new WeakMap<SimulatedCluster, Map<string | undefined, CheckRun>>();

/** Starts the pod's checks, or returns their run. Undefined for any other pod. */
export function runChecks(sim: SimulatedCluster, client: Client): CheckRun | undefined {
  const { args, image = "" } = containerOf(client.pod) ?? {};
  if (!args?.length || !args.every((each) => /^(?:resolve|connect)=/.test(each))) return undefined;
  const known = runs.get(sim) ?? new Map<string | undefined, CheckRun>();
  runs.set(sim, known);
  const { uid } = client.pod.metadata;
  const started = known.get(uid);
  if (started !== undefined) return started;
  client.node.images.cri.add(image);
  const hasTools = defectsOfKind(sim, "image-lacks-tools").length === 0;
  const outcomes = args.map((each) => (hasTools ? outcomeOf(sim, client, expand(each)) : "error"));
  const durationMs = runMs + (outcomes.includes("failed") ? timeoutMs : 0);
  const message = outcomes.map((outcome, index) => `${index} ${outcome}\n`).join("");
  const run = { endsAt: sim.clock.now() + durationMs, message };
  known.set(uid, run);
  reconcileAfter(sim, durationMs);
  return run;
}

function containerOf({ spec }: KubernetesObject): Container | undefined {
  return (spec as { readonly containers?: readonly Container[] }).containers?.[0];
}

function expand(argument: string): string {
  return argument.replaceAll(/\$\((\w+)\)/g, (text, name: string) => variables[name] ?? text);
}

function outcomeOf(sim: SimulatedCluster, client: Client, check: string): string {
  if (check.startsWith("resolve="))
    return [1, 2].some(() => resolves(sim, client)) ? "ok" : "failed";
  const [, address, port] = /^connect=\[(.+)\]:(\d+)$/.exec(check) ?? [];
  if (address === undefined) return "error";
  const outcomes = { accepted: "ok", refused: "refused", "timed out": "failed" };
  return outcomes[connect(sim, client, { address, port: Number(port) })];
}
