import {
  ordinaryCluster,
  type OrdinaryShape,
  timeUpgrade,
  upgrades,
} from "../simulation/ordinary-cluster";
import { fittedCluster, pulumiSeconds, type Versions } from "./fitted-cluster";
import { type LoopRequest, timeLoop } from "./simulated-loop";
import { ratio, type Table } from "./table";

interface Case {
  readonly title: string;
  readonly shape: OrdinaryShape;
  readonly request: LoopRequest;
  readonly targetSeconds: number;
}

const cases: readonly Case[] = [
  {
    title: "Talos, three workers at once",
    shape: { workers: 10 },
    request: { ...upgrades.talos, workers: { parallel: 3 } },
    targetSeconds: 1_300,
  },
  {
    title: "Kubernetes patch, long probes",
    shape: { workers: 3, hasLongProbes: true },
    request: upgrades.patch,
    targetSeconds: 720,
  },
  {
    title: "Kubernetes patch, long probes",
    shape: { workers: 10, hasLongProbes: true },
    request: upgrades.patch,
    targetSeconds: 1_150,
  },
];

/** In virtual time, so the figures are the same on every machine. */
export async function measureDurations(): Promise<readonly Table[]> {
  const rows: string[][] = [];
  for (const { title, shape, request, targetSeconds } of cases) {
    const { seconds } = await timeUpgrade(await ordinaryCluster(shape), { ...request });
    const loopSeconds = await timeLoop(await ordinaryCluster(shape), request);
    const figures = [seconds, targetSeconds, loopSeconds].map(inSeconds);
    rows.push([title, describeShape(shape), ...figures, ratio(seconds, loopSeconds)]);
  }
  const columns = ["", "nodes", "pulumi up", "target", "loop", "ratio"];
  return [
    { title: "Simulated upgrades of ordinary clusters", columns, rows },
    await measurePassingChecks(),
  ];
}

interface BothVersions {
  readonly title: string;
  readonly from: Versions;
  readonly to: Versions;
  /** The highest accepted ratio to the careful loop, by the number of workers. */
  readonly targets?: Readonly<Record<number, number>>;
  readonly isTalosFirst?: true;
}

const older = { talosVersion: "1.13.4", kubernetesVersion: "1.34.1" };

const bothVersions: readonly BothVersions[] = [
  {
    title: "both patches",
    from: older,
    to: { talosVersion: "1.13.14", kubernetesVersion: "1.34.3" },
    targets: { 0: 1.05, 3: 1, 10: 0.75, 50: 0.3 },
  },
  {
    title: "with a Kubernetes minor",
    from: older,
    to: { talosVersion: "1.13.14", kubernetesVersion: "1.35.12" },
    targets: { 0: 1.4, 3: 1.22, 10: 0.88, 50: 0.32 },
  },
  {
    title: "both minors, Talos first",
    from: { talosVersion: "1.13.14", kubernetesVersion: "1.36.8" },
    to: { talosVersion: "1.14.8", kubernetesVersion: "1.37.2" },
    isTalosFirst: true,
  },
];

/** Both versions with the default settings, against the careful loop with one worker at a time. */
export async function measureRatios(): Promise<readonly Table[]> {
  const rows: string[][] = [];
  for (const workers of [0, 3, 10, 50])
    for (const upgrade of bothVersions) {
      const stack = await fittedCluster(workers, upgrade.from);
      const timed = await timeUpgrade(stack, { ...upgrade.to });
      const seconds = timed.seconds + pulumiSeconds;
      const loopSeconds = await timeLoopOfBoth(workers, upgrade);
      rows.push([
        upgrade.title,
        describeShape({ workers }),
        inSeconds(seconds),
        inSeconds(loopSeconds),
        ratio(seconds, loopSeconds, upgrade.targets?.[workers]),
        String(stack.logged("cordon").length),
        ratio(timed.estimatedSeconds, seconds),
      ]);
    }
  const columns = ["", "nodes", "pulumi up", "loop", "ratio", "drains", "estimate"];
  return [{ title: "Simulated upgrades of both versions", columns, rows }];
}

async function timeLoopOfBoth(
  workers: number,
  { from, to, isTalosFirst }: BothVersions,
): Promise<number> {
  const stack = await fittedCluster(workers, from);
  const requests = [{ kubernetesVersion: to.kubernetesVersion }, { talosVersion: to.talosVersion }];
  let seconds = 0;
  for (const request of isTalosFirst ? requests.toReversed() : requests)
    seconds += await timeLoop(stack, request);
  return seconds;
}

async function measurePassingChecks(): Promise<Table> {
  const healthChecks = [{ command: ["true"] }];
  const rows: string[][] = [];
  for (const [name, request] of Object.entries(upgrades)) {
    const plain = await timeUpgrade(await ordinaryCluster({ workers: 3 }), request);
    const checked = await timeUpgrade(await ordinaryCluster({ workers: 3 }), {
      ...request,
      healthChecks,
    });
    rows.push([name, inSeconds(checked.seconds - plain.seconds), inSeconds(20)]);
  }
  return {
    title: "Simulated time that a passing health check adds on 3+3 nodes",
    columns: ["", "added", "target"],
    rows,
  };
}

/** The preview's estimate before any run has measured the cluster. */
export async function measureEstimates(): Promise<readonly Table[]> {
  const shapes = [
    { controlPlanes: 1, workers: 0 },
    ...[0, 3, 10, 50].map((workers) => ({ workers })),
    { workers: 20, hasRecreatedApps: true },
  ];
  const rows: string[][] = [];
  for (const shape of shapes) {
    const cells = [describeShape(shape)];
    for (const request of Object.values(upgrades)) {
      const { seconds, estimatedSeconds } = await timeUpgrade(
        await ordinaryCluster(shape),
        request,
      );
      cells.push(`${ratio(estimatedSeconds, seconds)} of ${inSeconds(seconds)}`);
    }
    rows.push(cells);
  }
  const title = "The preview's estimate ÷ the simulated duration (0.7× to 1.3×)";
  return [{ title, columns: ["nodes", ...Object.keys(upgrades)], rows }];
}

function describeShape({ controlPlanes = 3, workers, hasRecreatedApps }: OrdinaryShape): string {
  return `${controlPlanes}+${workers}${hasRecreatedApps ? ", no surge" : ""}`;
}

function inSeconds(value: number): string {
  return `${Math.round(value)} s`;
}
