import { mkdir, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { findEtcd, findKubeApiserver, findTalosctl } from "../../scripts/find-tools";
import { type Simulator, startSimulator } from "../../simulator/start-simulator";
import { openEngine, succeed } from "../integration/engine/support/engine";
import { countWorkloadReads } from "../simulation/workload-reads";
import { largeWorkloads, range } from "../support/large-cluster";
import { openProgram, ownProgram, quantile } from "./measure-previews";
import { runProgram } from "./programs";
import { milliseconds, ratio, type Table } from "./table";

const size = { nodes: 200, deployments: 2_000, namespaces: 200 };
const described = `${size.nodes} nodes and ${size.deployments * 10} pods in ${size.deployments} Deployments`;

/** Counts, so the figures are the same on every machine. */
export async function measureSoak(): Promise<readonly Table[]> {
  const { baselines, poll, degradedPoll } = await countWorkloadReads(size);
  const rows = Object.entries({
    "the baselines at its start": baselines,
    "a poll at its end": poll,
    "a poll while replicas are missing": degradedPoll,
  }).map(([title, { requests, objects }]) => [title, String(requests), String(objects)]);
  return [
    { title: `A soak of ${described}`, columns: ["reads", "requests (< 50)", "objects"], rows },
  ];
}

/** Compares `pulumi preview` with the `kubectl` on the PATH, on the real kube-apiserver. */
export async function measureLargePreview({
  rounds,
}: {
  readonly rounds: number;
}): Promise<readonly Table[]> {
  await runProgram("kubectl", ["version", "--client"]);
  const host = await openEngine();
  let simulator: Simulator | undefined;
  try {
    simulator = await startSimulator({
      directory: join(host.directory, "simulator"),
      sim: { controlPlanes: 3, workers: size.nodes - 3, workloads: [] },
      factor: 1,
      real: { etcd: await findEtcd(), kubeApiserver: await findKubeApiserver() },
    });
    await loadWorkloads(simulator);
    return [await compare(simulator, host.directory, rounds)];
  } finally {
    await simulator?.servers?.stop();
    simulator?.stop();
    host.remove();
  }
}

/**
 * Writes to etcd directly, since the API server needs two slow requests for a pod with a status. It reads JSON as well
 * as protobuf, and serves lists from its cache either way.
 */
async function loadWorkloads({ sim, servers }: Simulator): Promise<void> {
  const [member] = servers?.etcd.members.values() ?? [];
  if (member === undefined) throw new Error("etcd has no member");
  // The simulated controllers would otherwise adopt these objects.
  servers?.mirror.stop();
  const nodes = [...sim.nodes.keys()].filter((name) => name.includes("worker"));
  const objects = largeWorkloads({ ...size, nodes }).filter(({ kind }) => kind !== "App");
  const writeRest = async (): Promise<void> => {
    for (let object = objects.pop(); object !== undefined; object = objects.pop()) {
      const { namespace = "", name } = object.metadata;
      const key = `/registry/${object.kind.toLowerCase()}s/${namespace}/${name}`;
      await member.gateway.put(key, JSON.stringify(object));
    }
  };
  await Promise.all(range(16).map(writeRest));
}

async function compare(simulator: Simulator, directory: string, rounds: number): Promise<Table> {
  const peaks = join(directory, "peaks");
  await mkdir(peaks);
  const program = ownProgram("1.13.0", simulator.talosconfigPath, directory);
  const engine = await openProgram(join(directory, "pending"), program, {
    PULUMI_TALOS_UPGRADE_MIRRORS: simulator.mirrors,
    PULUMI_TALOS_UPGRADE_TALOSCTL: await findTalosctl("1.13.0"),
    NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, "peak-memory.js"))}`,
    BENCH_PEAK_DIRECTORY: peaks,
  });
  const argv = ["--kubeconfig", simulator.kubeconfigPath, "--cache-dir", join(directory, "kube")];
  const measured: { readonly kubectl: number; readonly preview: number }[] = [];
  while (measured.length < rounds) {
    const listing = ["-c", 'kubectl "$@" get pods -A -o json >/dev/null', "sh", ...argv];
    const kubectl = (await runProgram("sh", listing, { NO_PROXY: "127.0.0.1" })).milliseconds;
    const { output, milliseconds: preview } = succeed(await engine.run("bench", "preview"));
    // A preview that could not read the cluster would be fast.
    if (!output.includes(`${size.nodes} reboots`) || output.includes("(not-rehearsed)"))
      throw new Error(`The preview did not evaluate the pods:\n${output}`);
    measured.push({ kubectl, preview });
  }
  const median = (value: (round: (typeof measured)[number]) => number): number =>
    quantile(measured.map(value), 0.5);
  const bytes = await Promise.all(
    (await readdir(peaks)).map(async (file) => Number(await readFile(join(peaks, file), "utf8"))),
  );
  return {
    title: `A preview of ${described} on the real kube-apiserver, median of ${rounds} in turns`,
    columns: ["command", "time", "÷ kubectl", "peak memory of a process (≤ 300 MB)"],
    rows: [
      ["kubectl get pods -A -o json", milliseconds(median(({ kubectl }) => kubectl))],
      [
        "pulumi preview, Talos one minor up",
        milliseconds(median(({ preview }) => preview)),
        ratio(
          median(({ preview, kubectl }) => preview / kubectl),
          1,
          1,
        ),
        `${(Math.max(...bytes) / 1e6).toFixed(0)} MB`,
      ],
    ],
  };
}
