import { parseRequest } from "../../provider/inputs/parse-request";
import { dependencies } from "../../provider/lifecycle";
import { previewUpgrade } from "../../provider/lifecycle/engine/preview";
import type { Request } from "../../provider/model/request";
import { type CallCounts } from "../../simulator/admission";
import { callsOf } from "./programs";

/** What one look at a cluster cost, phase by phase. */
export interface MeasuredLook {
  readonly nodes: number;
  readonly observe: MeasuredPhase;
  readonly planMs: number;
  readonly rehearse: MeasuredPhase;
  /** From opening the connection to the last finding. */
  readonly whole: MeasuredPhase;
  readonly findings: number;
  /** Processor time of this process. */
  readonly processorMs: number;
}

export interface MeasuredPhase {
  readonly milliseconds: number;
  readonly calls: number;
  /**
   * Calls that are made once for the whole cluster: lists of Kubernetes, and Talos calls that any endpoint can
   * answer.
   */
  readonly callsOfCluster: number;
  /** Most calls of the Talos API to a single node. */
  readonly mostPerNode: number;
}

/** The result of a process that looked several times, as a preview does. */
export interface MeasuredLooks {
  readonly looks: readonly MeasuredLook[];
  /** Highest resident memory of the process, in bytes. */
  readonly peakBytes: number;
}

async function main(): Promise<void> {
  const [talosconfig = "", control = "", times = "1", checks = "0"] = process.argv.slice(2);
  const request = requestFor(talosconfig, Number(checks));
  const looks: MeasuredLook[] = [];
  while (looks.length < Number(times)) looks.push(await look(request, control));
  const told: MeasuredLooks = { looks, peakBytes: process.resourceUsage().maxRSS * 1024 };
  process.stdout.write(JSON.stringify(told), () => {
    // Timers of the first contact would keep the process alive.
    process.exit();
  });
}

/** Upgrades the sandbox's default Talos and Kubernetes by one minor each. */
function requestFor(talosconfigPath: string, checks: number): Request {
  const healthChecks = Array.from({ length: checks }, (_, index) => ({
    apiVersion: "v1",
    kind: "Node",
    expr: `status.conditions.exists(c, c.type == "Ready" && c.status == "True") && metadata.name != "${index}"`,
  }));
  const given = { talosconfigPath, talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const parsed = parseRequest(
    checks === 0 ? given : { ...given, healthChecks },
    dependencies.inputContext(),
  );
  if (parsed.kind === "request") return parsed.request;
  throw new Error(`The request is not taken: ${JSON.stringify(parsed)}`);
}

/**
 * Looks at the cluster as a preview does. The rehearsal starts while the cluster is still being observed, so a
 * phase counts the calls until its end, and the whole is measured separately.
 */
async function look(request: Request, control: string): Promise<MeasuredLook> {
  const used = process.cpuUsage();
  const began = await edge(control);
  let observed = began;
  let planned = 0;
  const { snapshot, findings } = await previewUpgrade(request, {
    ...dependencies,
    openCluster: async (asked) => {
      const cluster = await dependencies.openCluster(asked);
      const observe = async (...told: Parameters<typeof cluster.observe>) => {
        const seen = await cluster.observe(...told);
        observed = await edge(control);
        return seen;
      };
      return { ...cluster, observe };
    },
    rehearse: (rehearsal) => {
      planned = performance.now();
      return dependencies.rehearse(rehearsal);
    },
  });
  const ended = await edge(control);
  if (planned === 0) throw new Error("The look had nothing to rehearse.");
  const { user, system } = process.cpuUsage(used);
  return {
    nodes: snapshot.nodes.length,
    findings: findings.length,
    observe: phase(began, observed, observed.reachedAt - began.leftAt),
    planMs: planned - observed.leftAt,
    rehearse: phase(observed, ended, ended.reachedAt - planned),
    whole: phase(began, ended, ended.reachedAt - began.leftAt),
    processorMs: (user + system) / 1000,
  };
}

/** The border between two phases: the time, and the calls that the sandbox has counted so far. */
interface Edge {
  readonly reachedAt: number;
  readonly calls: CallCounts;
  readonly leftAt: number;
}

async function edge(control: string): Promise<Edge> {
  const reachedAt = performance.now();
  const calls = await callsOf(control);
  return { reachedAt, calls, leftAt: performance.now() };
}

function phase(from: Edge, to: Edge, milliseconds: number): MeasuredPhase {
  const perNode = Object.entries(to.calls.nodes).map(
    ([node, calls]) => calls - (from.calls.nodes[node] ?? 0),
  );
  const calls = to.calls.total - from.calls.total;
  const callsOfCluster = perNode.reduce((rest, ofNode) => rest - ofNode, calls);
  return { milliseconds, calls, callsOfCluster, mostPerNode: Math.max(0, ...perNode) };
}

void main();
