import { join } from "node:path";
import { runTalosctl } from "../e2e/accept/commands";
import type { Versions } from "../e2e/accept/evaluate";
import { countApiServersDown } from "../e2e/real/api-servers";
import { requireSuccess } from "../e2e/real/checked-upgrades";
import { kubernetesReleases } from "../e2e/real/defaults";
import type { ApplicationCluster } from "../e2e/real/install-database";
import { assertVersions } from "../e2e/real/live-state";
import { underTraffic } from "../e2e/real/under-traffic";
import { succeed } from "../integration/engine/support/engine";
import { onRealNodes } from "./real-nodes";
import { installServices, resetPlacement } from "./requests/install-services";
import { runShellLoop } from "./requests/shell-loop";
import { ratio, type Table } from "./table";

type Procedure = (cluster: ApplicationCluster, wanted: Versions) => Promise<void>;

/** What Kubernetes does in each of the two upgrades. */
type ByHop<Value> = Readonly<Record<"minor" | "patch", Value>>;

interface Comparison {
  readonly shape: string;
  /** The version of Talos after each upgrade. */
  readonly talos: ByHop<string>;
  readonly titles: ByHop<string>;
  readonly maxRatio: ByHop<number>;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly rival: { readonly name: string; readonly runs: number; readonly upgrade: Procedure };
}

interface Measured {
  readonly seconds: number;
  readonly sentRequests: number;
  readonly failedRequests: number;
  readonly apiServersDown: number;
}

const firstTalos = "1.13.0";

const talosctlAlone: Procedure = async ({ nodes, upgrades }, { kubernetes }) => {
  const node = ["--nodes", nodes.controlPlanes[0] ?? ""];
  const snapshot = join(upgrades.engine.directory, `${kubernetes}.snapshot`);
  const commands = [
    ["health"],
    ["etcd", "snapshot", snapshot],
    ["upgrade-k8s", "--to", kubernetes],
    ["health"],
  ];
  for (const command of commands)
    await requireSuccess(runTalosctl(upgrades.access, [...node, ...command], { seconds: 1_800 }));
};

/** Times a Kubernetes minor and then a patch, without drains, against talosctl. */
export function measureKubernetes(): Promise<readonly Table[]> {
  return compare({
    shape: "3+1",
    talos: { minor: firstTalos, patch: firstTalos },
    titles: { minor: "An undrained Kubernetes minor", patch: "An undrained Kubernetes patch" },
    maxRatio: { minor: 1, patch: 0.8 },
    settings: { drain: { kubelets: "never" } },
    rival: { name: "talosctl", runs: 1, upgrade: talosctlAlone },
  });
}

/** The same with a Talos patch each and the default settings, against the careful loop. */
export function measureBothVersions(): Promise<readonly Table[]> {
  return compare({
    shape: "3+3",
    talos: { minor: "1.13.4", patch: "1.13.5" },
    titles: { minor: "A Kubernetes minor and a Talos patch", patch: "Both patches" },
    maxRatio: { minor: 1.3, patch: 1.05 },
    settings: {},
    rival: {
      name: "careful loop",
      // The difference between its runs shows the noise of the host.
      runs: 2,
      upgrade: (cluster, { talos, kubernetes }) =>
        runShellLoop(cluster, talos, "careful", kubernetes),
    },
  });
}

/** Each procedure has new nodes, so both pull the same images. */
async function compare(comparison: Comparison): Promise<readonly Table[]> {
  const { shape, titles, maxRatio, settings, rival } = comparison;
  const ours = await measureHops(comparison, async ({ upgrades }, wanted) => {
    upgrades.request(wanted, settings);
    succeed(await upgrades.up().ended);
  });
  const theirs: ByHop<Measured>[] = [];
  while (theirs.length < rival.runs) theirs.push(await measureHops(comparison, rival.upgrade));
  return (["minor", "patch"] as const).map((hop) => {
    const row = (title: string, figure: keyof Measured): readonly string[] => [
      title,
      ours[hop][figure].toFixed(0),
      ...theirs.map((run) => run[hop][figure].toFixed(0)),
    ];
    const ratios = theirs.map((run) => ratio(ours[hop].seconds, run[hop].seconds, maxRatio[hop]));
    return {
      title: `${titles[hop]} on real ${shape} nodes under traffic, one run per column`,
      columns: ["", "pulumi up", ...theirs.map(() => rival.name)],
      rows: [
        row("requests", "sentRequests"),
        row("failed requests", "failedRequests"),
        row("API servers down at once", "apiServersDown"),
        row("duration in seconds", "seconds"),
        [`pulumi up ÷ ${rival.name}`, "", ...ratios],
      ],
    };
  });
}

function measureHops({ shape, talos }: Comparison, procedure: Procedure): Promise<ByHop<Measured>> {
  // The last one is the version of talosctl.
  const talosVersions = [...new Set([firstTalos, "1.13.4", talos.patch])].toSorted();
  const { running, nextPatch } = kubernetesReleases;
  const flags = [
    ...["--nodes", shape, "--traffic"],
    ...["--talos", talosVersions.join()],
    ...["--kubernetes", Object.values(kubernetesReleases).join()],
  ];
  return onRealNodes(flags, async (cluster) => {
    await installServices(cluster);
    return {
      minor: await measure(cluster, procedure, { talos: talos.minor, kubernetes: running }),
      patch: await measure(cluster, procedure, { talos: talos.patch, kubernetes: nextPatch }),
    };
  });
}

async function measure(
  cluster: ApplicationCluster,
  procedure: Procedure,
  wanted: Versions,
): Promise<Measured> {
  await resetPlacement(cluster);
  const { result, sentRequests, failedRequests } = await underTraffic(cluster.nodes, async () => {
    const started = performance.now();
    const ended = procedure(cluster, wanted);
    const apiServersDown = await countApiServersDown(cluster.nodes, ended);
    return { apiServersDown, seconds: (performance.now() - started) / 1_000 };
  });
  await assertVersions(await cluster.upgrades.inNamespace("default"), wanted);
  return { ...result, sentRequests, failedRequests };
}
