import { addOperator } from "../../../simulator/cluster/reconcile";
import {
  type Call,
  type Connection,
  connectionOf,
  type Disturbance,
} from "../../../simulator/in-process/connection";
import { hourMs, minuteMs } from "../bad-changes/applications";
import { watchSafety } from "../bad-changes/invariants";
import { type Log, openRow, remainingDamage } from "../bad-changes/promises/open-row";
import { fixedVersions, requestedVersions } from "../bad-changes/promises/requests";
import { type Row, writeRow } from "../bad-changes/promises/row";
import { countReverts } from "../reference-clusters/untidy/run-untidy";

/** Random draws rarely hit the one read or deadline that decides. One of these is applied whenever a new kind of line appears in the log, so a single upgrade meets it at every step and in every wait. */
export const aims = {
  "each kind of read is dropped": (connection) =>
    disturbEachRead(connection, { loses: "response" }),
  "each kind of read times out": (connection) => disturbEachRead(connection, { delayMs: 11_000 }),
  "offline across each deadline": (connection) => connection.cut(25 * minuteMs),
  "offline until the run gives up": (connection) => connection.cut(40 * minuteMs),
  "asleep across each deadline": (connection) => connection.sleep(2 * hourMs, minuteMs),
  "only Talos is cut off": (connection) => connection.cut(20 * minuteMs, ["talos", "talosctl"]),
  "only Kubernetes is cut off": (connection) => connection.cut(20 * minuteMs, ["kubernetes"]),
} satisfies Record<string, (connection: Connection) => void>;

export type Aim = keyof typeof aims;

/** Disturbs the next read of each kind. */
function disturbEachRead(connection: Connection, disturbance: Disturbance): void {
  const seen = new Set<string>();
  connection.disturb = (call) => {
    const kind = kindOfRead(call);
    if (kind === undefined || seen.has(kind)) return undefined;
    seen.add(kind);
    return disturbance;
  };
}

function kindOfRead({ api, name }: Call): string | undefined {
  if (api === "talos") return name === "install" ? undefined : name;
  if (!name.startsWith("GET ")) return undefined;
  return name.replace(/\?.*/, "").replace(/\/(pods|nodes)\/[^/]+/, "/$1/*");
}

/** Lines that differ only in their nodes, pods and numbers are of one kind. */
function kindOfLine(line: string): string | undefined {
  if (/^\d+s (?:\S+: )?still |connection|responds again|timed out|^\n?===/.test(line))
    return undefined;
  const [subject = ""] = line.replace(/^\d+s (?:demo-\S+: )?/, "").split(":");
  return subject.replace(/\S*[\d/]\S*/g, "*");
}

const healthy = { settings: "template", otherStep: "patch" } as const;

/** A healthy upgrade, and one guilty release for each culprit. */
export const upgrades: Readonly<Record<string, Partial<Row> & { readonly isHealthy?: true }>> = {
  "healthy, 3+0": { ...healthy, isHealthy: true },
  "healthy, 1+2": { ...healthy, shape: "1+2", isHealthy: true },
  Talos: { culprit: "Talos", symptom: "breaks the network" },
  "Talos that never starts": { culprit: "Talos", symptom: "never starts" },
  "staged configuration": { culprit: "staged configuration", symptom: "never starts" },
  "kube-apiserver": { culprit: "kube-apiserver", symptom: "never starts" },
  "kube-controller-manager": { culprit: "kube-controller-manager", symptom: "crashes later" },
  "kube-scheduler": { culprit: "kube-scheduler", symptom: "never starts", shape: "1+2" },
  kubelet: { culprit: "kubelet", symptom: "breaks the network" },
  "kube-proxy": { culprit: "kube-proxy", symptom: "crashes later" },
  CoreDNS: { culprit: "CoreDNS", symptom: "never starts" },
  CNI: { culprit: "CNI", symptom: "crashes later", seconds: 30 },
  "bootstrap manifest": { culprit: "bootstrap manifest", symptom: "never starts" },
};

/** What the simulator knows after the first job that has reached a verdict. */
export interface Outcome {
  readonly isInstalled: boolean;
  /** The number of nodes that ever had the culprit. */
  readonly reached: number;
  readonly remains: boolean;
  readonly hasReverted: boolean;
  readonly damage: string | undefined;
  readonly violation: string | undefined;
}

/** These say nothing about the release, so the hourly job tries again. */
const stops =
  /^(?:CONNECTION_LOST|CLUSTER_(?:UNREACHABLE|CALL_FAILED|NOT_OBSERVABLE)|RUN_STOPPED|LEASE_\w+)$/;
const maxJobs = 150;

/** Runs hourly jobs until one reaches a verdict without having been cut off. */
export async function runAimed(name: string, aim: Aim | undefined, log?: Log): Promise<Outcome> {
  const { isHealthy, ...given } = upgrades[name] ?? {};
  const row = writeRow({ settings: "template", ...given });
  const moments = new Set<string>();
  let isRunning = false;
  const open = await openRow(row, (line) => {
    log?.(line);
    // A preview that gets no response only fails.
    if (line.startsWith("\n=== Job")) [isRunning, connection.disturb] = [false, undefined];
    isRunning ||= line.endsWith("Check the health of the cluster.");
    const kind = kindOfLine(line);
    if (!isRunning || aim === undefined || kind === undefined || moments.has(kind) || isCut())
      return;
    moments.add(kind);
    stack.clock.after(1, () => aims[aim](connection));
  });
  const { stack, culprit } = open;
  const connection = connectionOf(stack.sim);
  const isCut = (): boolean => connection.isCut("talos") || connection.isCut("kubernetes");
  const [checker, reverts] = [watchSafety(stack), countReverts(stack.sim)];
  const reached = new Set<string>();
  const { process } = culprit;
  const hasCulprit = process.kind === "component" ? process.isFaultyOn : culprit.affects;
  const affected = () => [...stack.sim.nodes.values()].filter(hasCulprit);
  addOperator(stack.sim, () => {
    for (const node of affected()) reached.add(node.name);
  });

  const versions = requestedVersions(row);
  const talosVersion = (isHealthy ? fixedVersions(row) : versions).talosVersion;
  const request = { ...stack.request, ...versions, talosVersion };
  let job = await open.runJob(request);
  while (
    !job.hasSucceeded &&
    (stops.test(job.code ?? "") || isCut()) &&
    open.jobs.length < maxJobs
  ) {
    await stack.wait(hourMs);
    job = await open.runJob(request);
  }
  return {
    isInstalled: job.hasSucceeded,
    reached: reached.size,
    remains: affected().length > 0,
    hasReverted: isHealthy === true && Object.values(reverts).some((count) => count > 0),
    damage: await remainingDamage(open),
    violation: checker.finish()[0]?.invariant,
  };
}
