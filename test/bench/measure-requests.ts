import { join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../scripts/project-root";
import { type ApplicationCluster, otherTalos } from "../e2e/real/install-database";
import { succeed } from "../integration/engine/support/engine";
import { median, onRealNodes } from "./real-nodes";
import { type Phase, phases, timePhases } from "./real-phases";
import type { Route } from "./requests/client-process";
import { installServices, resetPlacement } from "./requests/install-services";
import { nodeNames } from "./requests/services";
import { ratio, type Table } from "./table";
import { runScript, startClient } from "./requests/start-client";

/** Upgrades all nodes to this version of Talos. */
type Procedure = (cluster: ApplicationCluster, talos: string) => Promise<void>;

interface Measured {
  readonly times: Readonly<Record<Phase, number>>;
  readonly routes: readonly Route[];
}

const pulumiUp: Procedure = async ({ upgrades }, talos) => {
  upgrades.request(
    { talos, kubernetes: "1.35.0" },
    { allow: ["downgrade"], drain: { surge: true } },
  );
  succeed(await upgrades.up().ended);
};

function shellLoop(...args: readonly string[]): Procedure {
  const loop = join(projectRoot(), "test/bench/requests/loop");
  return async ({ nodes: { directory }, upgrades }, talos) => {
    const options = { cwd: directory, env: upgrades.environment, timeout: 1_800_000 };
    await execa(runScript, [directory, loop, talos, ...args], options);
  };
}

/** With an odd number of them, each changes its direction from round to round. */
const procedures: Readonly<Record<string, Procedure>> = {
  "pulumi up": pulumiUp,
  "careful loop": shellLoop("careful"),
  "plain loop": shellLoop(),
};

/** Counts the requests that fail while real nodes are upgraded back and forth. */
export function measureRequests({
  rounds,
}: {
  readonly rounds: number;
}): Promise<readonly Table[]> {
  return onRealNodes(["--talos", "1.13.0,1.13.4", "--traffic"], async (cluster) => {
    await installServices(cluster);
    const results = new Map<string, readonly Measured[]>();
    for (let round = 1; round <= rounds; round += 1) {
      for (const [name, procedure] of Object.entries(procedures)) {
        const measured = await measure(cluster, procedure);
        process.stdout.write(`Round ${round}, ${name}: ${describeMeasured(measured)}\n`);
        results.set(name, [...(results.get(name) ?? []), measured]);
      }
    }
    return [tabulate([...results.values()], rounds)];
  });
}

async function measure(cluster: ApplicationCluster, procedure: Procedure): Promise<Measured> {
  await resetPlacement(cluster);
  const talos = await otherTalos(cluster);
  const stopClient = await startClient(cluster.nodes);
  const logs = { directory: cluster.nodes.directory, nodes: nodeNames };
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

function tabulate(results: readonly (readonly Measured[])[], rounds: number): Table {
  const row = (title: string, figure: (measured: Measured) => number): readonly string[] => [
    title,
    ...results.map((all) => median(all.map(figure)).toFixed(0)),
  ];
  const [ours = NaN, careful = NaN, plain = NaN] = results.map((all) => median(all.map(seconds)));
  return {
    title: `Requests during a Talos upgrade of real 3+1 nodes, medians of ${rounds} rounds`,
    columns: ["", ...Object.keys(procedures)],
    rows: [
      row("requests", sent),
      row("failed via MetalLB", (each) => failed(each, "MetalLB")),
      row("failed via HAProxy", (each) => failed(each, "HAProxy")),
      ["failed in each round", ...results.map((all) => all.map((each) => failed(each)).join(", "))],
      row("duration in seconds", seconds),
      ...phases.map((phase) => row(`  ${phase}`, ({ times }) => times[phase])),
      ["pulumi up ÷ loop", "", ratio(ours, careful, 1), ratio(ours, plain)],
    ],
  };
}
