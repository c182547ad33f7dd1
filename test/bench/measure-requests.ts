import type { ApplicationCluster } from "../e2e/real/install-database";
import { succeed } from "../integration/engine/support/engine";
import { median, onRealNodes } from "./real-nodes";
import { type Phase, phases, timePhases } from "./real-phases";
import type { Route } from "./requests/client-process";
import { installServices, resetPlacement } from "./requests/install-services";
import { readNodeNames } from "../e2e/real/node-addresses";
import { runShellLoop } from "./requests/shell-loop";
import { startClient } from "./requests/start-client";
import { ratio, type Table } from "./table";
import { kubernetesReleases } from "../e2e/real/defaults";
import { readKubelets } from "../e2e/real/bad-kubelets";

/** Upgrades all nodes to this version of Talos. */
type Procedure = (cluster: ApplicationCluster, talos: string) => Promise<void>;

interface Measured {
  readonly times: Readonly<Record<Phase, number>>;
  readonly routes: readonly Route[];
}

/** The rounds of each procedure, by its name. */
type Results = ReadonlyMap<string, readonly Measured[]>;

interface Options {
  readonly rounds: number;
}

const pulumiUp: Procedure = async ({ upgrades }, talos) => {
  const [kubernetes = ""] = (await readKubelets(await upgrades.inNamespace("default"))).values();
  upgrades.request({ talos, kubernetes });
  succeed(await upgrades.up().ended);
};

const carefulLoop: Procedure = (cluster, talos) => runShellLoop(cluster, talos, "careful");
const plainLoop: Procedure = (cluster, talos) => runShellLoop(cluster, talos, "plain");

const maxRatio = 1.05;
/** The specs build this patch of Talos 1.13 too. 1.13.1 was withdrawn, and is refused. */
const firstPatch = 4;

/** Compares the failed requests and the duration of `pulumi up` with those of the careful loop. */
export async function measureRequests({ rounds }: Options): Promise<readonly Table[]> {
  const results = await runRounds({ "pulumi up": pulumiUp, "careful loop": carefulLoop }, rounds);
  const [ours = NaN, loop = NaN] = [...results.values()].map((all) => median(all.map(seconds)));
  const table = tabulate(results, rounds);
  const comparison = ["pulumi up ÷ loop", "", ratio(ours, loop, maxRatio)];
  return [{ ...table, rows: [...table.rows, comparison] }];
}

/** Counts the requests that fail if nothing moves replicas or traffic off a node. */
export async function measurePlainLoop({ rounds }: Options): Promise<readonly Table[]> {
  return [tabulate(await runRounds({ "plain loop": plainLoop }, rounds), rounds)];
}

/** Each measurement upgrades the same nodes to the next patch. Every second round has the reverse order. */
function runRounds(
  procedures: Readonly<Record<string, Procedure>>,
  rounds: number,
): Promise<Results> {
  const entries = Object.entries(procedures);
  const patches = Array.from(
    { length: rounds * entries.length },
    (_, index) => `1.13.${firstPatch + index}`,
  );
  const versions = [
    "--talos",
    ["1.13.0", ...patches].join(),
    "--kubernetes",
    kubernetesReleases.running,
  ];
  return onRealNodes([...versions, "--traffic"], async (cluster) => {
    await installServices(cluster);
    const results = new Map<string, readonly Measured[]>();
    for (let round = 1; round <= rounds; round += 1) {
      for (const [name, procedure] of round % 2 === 1 ? entries : entries.toReversed()) {
        const measured = await measure(cluster, procedure, patches.shift() ?? "");
        process.stdout.write(`Round ${round}, ${name}: ${describeMeasured(measured)}\n`);
        results.set(name, [...(results.get(name) ?? []), measured]);
      }
    }
    return results;
  });
}

async function measure(
  cluster: ApplicationCluster,
  procedure: Procedure,
  talos: string,
): Promise<Measured> {
  await resetPlacement(cluster);
  const stopClient = await startClient(cluster.nodes);
  const { directory } = cluster.nodes;
  const logs = { directory, nodes: readNodeNames(directory) };
  const timing = timePhases(logs, () => procedure(cluster, talos));
  await Promise.allSettled([timing]);
  const routes = await stopClient();
  return { times: await timing, routes };
}

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);
const seconds = ({ times }: Measured): number => sum(Object.values(times));
const sent = ({ routes }: Measured): number => sum(routes.map((route) => route.sent));

function failed({ routes }: Measured, balancer?: Route["balancer"]): number {
  const chosen = routes.filter((route) => route.balancer === (balancer ?? route.balancer));
  return sum(chosen.map(({ failures }) => failures.length));
}

function describeMeasured(measured: Measured): string {
  const lines = [
    `${failed(measured)} of ${sent(measured)} requests failed in ${seconds(measured).toFixed(0)} s`,
    phases.map((phase) => `${phase}: ${measured.times[phase].toFixed(0)} s`).join(", "),
  ];
  for (const { service, balancer, failures } of measured.routes)
    if (failures.length > 0) lines.push(`${service} via ${balancer}: ${describeBursts(failures)}`);
  return lines.join("\n  ");
}

/** Such as `12:03:41 ×39`, in UTC like the nodes' consoles. */
function describeBursts(times: readonly number[]): string {
  const bursts: { readonly from: number; until: number; count: number }[] = [];
  for (const at of times.toSorted((left, right) => left - right)) {
    const last = bursts.at(-1);
    if (last === undefined || at - last.until > 3_000)
      bursts.push({ from: at, until: at, count: 1 });
    else Object.assign(last, { until: at, count: last.count + 1 });
  }
  return bursts
    .map(({ from, count }) => `${new Date(from).toISOString().slice(11, 19)} ×${count}`)
    .join(", ");
}

function tabulate(byProcedure: Results, rounds: number): Table {
  const results = [...byProcedure.values()];
  const row = (title: string, figure: (measured: Measured) => number): readonly string[] => [
    title,
    ...results.map((all) => median(all.map(figure)).toFixed(0)),
  ];
  return {
    title: `Requests during a Talos upgrade of real 3+1 nodes, medians of ${rounds} rounds`,
    columns: ["", ...byProcedure.keys()],
    rows: [
      row("requests", sent),
      row("failed via MetalLB", (each) => failed(each, "MetalLB")),
      row("failed via HAProxy", (each) => failed(each, "HAProxy")),
      ["failed in each round", ...results.map((all) => all.map((each) => failed(each)).join(", "))],
      row("duration in seconds", seconds),
      ...phases.map((phase) => row(`  ${phase}`, ({ times }) => times[phase])),
    ],
  };
}
