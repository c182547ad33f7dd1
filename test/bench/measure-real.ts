import { runTalosctl } from "../e2e/accept/commands";
import { requireSuccess } from "../e2e/real/checked-upgrades";
import { whileWriting } from "../e2e/real/database-client";
import {
  type ApplicationCluster,
  controlPlaneNames,
  countSwitchovers,
  installDatabase,
  installOperator,
  otherTalos,
  untilReady,
} from "../e2e/real/install-database";
import { succeed } from "../integration/engine/support/engine";
import { type Phase, phases, timePhases } from "./real-phases";
import { ratio, type Table } from "./table";
import { median, onRealNodes } from "./real-nodes";

/** Upgrades all nodes to this version of Talos. */
type Procedure = (cluster: ApplicationCluster, talos: string) => Promise<void>;

interface Measured extends Readonly<Record<Phase, number>> {
  readonly seconds: number;
  readonly pauseSeconds: number;
  readonly switchovers: number;
}

const pulumiUp: Procedure = async ({ upgrades }, talos) => {
  upgrades.request({ talos, kubernetes: "1.35.0" }, { allow: [`downgrade@${talos}`] });
  succeed(await upgrades.up().ended);
};

/** The procedure of the Talos documentation. `talosctl upgrade` drains the node, and waits until it is back. */
const shellLoop: Procedure = async ({ nodes, upgrades }, talos) => {
  const talosctl = (...args: readonly string[]): Promise<string> =>
    requireSuccess(runTalosctl(upgrades.access, args, { seconds: 1_800 }));
  const [first = ""] = nodes.controlPlanes;
  for (const node of [...nodes.controlPlanes, ...nodes.workers]) {
    await talosctl("upgrade", "--nodes", node, "--image", `ghcr.io/siderolabs/installer:v${talos}`);
    await talosctl("health", "--nodes", first);
  }
};

/** Upgrades real 3+1 nodes with a database back and forth, with `pulumi up` and with a shell loop in alternating order. */
export async function measureReal({
  rounds,
}: {
  readonly rounds: number;
}): Promise<readonly Table[]> {
  const flags = ["--talos", "1.13.0,1.13.4", "--applications"];
  return [await onRealNodes(flags, (cluster) => compare(cluster, rounds))];
}

async function compare(cluster: ApplicationCluster, rounds: number): Promise<Table> {
  await installOperator(cluster);
  const kubectl = await installDatabase(cluster, "bench", controlPlaneNames);
  const measure = async (procedure: Procedure): Promise<Measured> => {
    const [talos, before] = [await otherTalos(cluster), await countSwitchovers(kubectl)];
    const logs = { directory: cluster.nodes.directory, nodes: [...controlPlaneNames, "worker-1"] };
    let times: Record<Phase, number> | undefined;
    const writes = await whileWriting(cluster.nodes, async () => {
      times = await timePhases(logs, () => procedure(cluster, talos));
    });
    if (writes.lost > 0) throw new Error(`${procedure.name} lost ${writes.lost} rows.`);
    await untilReady(kubectl, controlPlaneNames.length);
    const switchovers = (await countSwitchovers(kubectl)) - before;
    if (times === undefined) throw new Error(`${procedure.name} did not run.`);
    const seconds = Object.values(times).reduce((sum, each) => sum + each);
    const measured = { ...times, seconds, pauseSeconds: writes.totalPauseSeconds, switchovers };
    process.stderr.write(`${procedure.name}: ${JSON.stringify(measured)}\n`);
    return measured;
  };

  const ours: Measured[] = [];
  const loop: Measured[] = [];
  for (let round = 0; round < rounds; round += 1) {
    if (round % 2 === 0) ours.push(await measure(pulumiUp));
    loop.push(await measure(shellLoop));
    if (round % 2 === 1) ours.push(await measure(pulumiUp));
  }
  const row = (title: string, figure: keyof Measured, limit?: number): readonly string[] => {
    const our = median(ours.map((each) => each[figure]));
    const their = median(loop.map((each) => each[figure]));
    return [title, our.toFixed(0), their.toFixed(0), ratio(our, their, limit)];
  };
  return {
    title: `A Talos upgrade of real 3+1 nodes with three PostgreSQL instances, medians of ${rounds} rounds`,
    columns: ["", "pulumi up", "shell loop", "ours ÷ loop"],
    rows: [
      row("duration in seconds", "seconds", 1),
      ...phases.map((phase) => row(`  ${phase}`, phase)),
      row("pause of writes in seconds", "pauseSeconds", 0.4),
      row("switchovers", "switchovers"),
    ],
  };
}
