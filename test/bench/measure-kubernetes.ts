import { join } from "node:path";
import { runTalosctl } from "../e2e/accept/commands";
import { countApiServersDown } from "../e2e/real/api-servers";
import { requireSuccess } from "../e2e/real/checked-upgrades";
import { kubernetesReleases } from "../e2e/real/defaults";
import type { ApplicationCluster } from "../e2e/real/install-database";
import { assertVersions } from "../e2e/real/live-state";
import { underTraffic } from "../e2e/real/under-traffic";
import { succeed } from "../integration/engine/support/engine";
import { onRealNodes } from "./real-nodes";
import { installServices } from "./requests/install-services";
import { ratio, type Table } from "./table";

/** Upgrades Kubernetes without draining a node. */
type Procedure = (cluster: ApplicationCluster, kubernetes: string) => Promise<void>;

interface Measured {
  readonly seconds: number;
  readonly failedRequests: number;
  readonly apiServersDown: number;
}

const talos = "1.13.0";
const maxRatio = { minor: 1, patch: 0.8 };

const pulumiUp: Procedure = async ({ upgrades }, kubernetes) => {
  upgrades.request({ talos, kubernetes }, { drain: { kubelets: "never" } });
  succeed(await upgrades.up().ended);
};

const talosctlAlone: Procedure = async ({ nodes, upgrades }, kubernetes) => {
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

/** Times a Kubernetes minor and then a patch against talosctl. Each procedure has new nodes, so both pull the same images. */
export async function measureKubernetes(): Promise<readonly Table[]> {
  const ours = await measureHops(pulumiUp);
  const theirs = await measureHops(talosctlAlone);
  return (["minor", "patch"] as const).map((hop) => {
    const row = (title: string, figure: keyof Measured): readonly string[] => [
      title,
      ours[hop][figure].toFixed(0),
      theirs[hop][figure].toFixed(0),
    ];
    return {
      title: `An undrained Kubernetes ${hop} on real 3+1 nodes under traffic, one run each`,
      columns: ["", "pulumi up", "talosctl"],
      rows: [
        row("failed requests", "failedRequests"),
        row("API servers down at once", "apiServersDown"),
        row("duration in seconds", "seconds"),
        ["pulumi up ÷ talosctl", "", ratio(ours[hop].seconds, theirs[hop].seconds, maxRatio[hop])],
      ],
    };
  });
}

function measureHops(procedure: Procedure): Promise<Record<"minor" | "patch", Measured>> {
  const versions = [
    "--talos",
    `${talos},1.13.4`,
    "--kubernetes",
    Object.values(kubernetesReleases).join(),
  ];
  return onRealNodes([...versions, "--traffic"], async (cluster) => {
    await installServices(cluster);
    return {
      minor: await measure(cluster, procedure, kubernetesReleases.running),
      patch: await measure(cluster, procedure, kubernetesReleases.nextPatch),
    };
  });
}

async function measure(
  cluster: ApplicationCluster,
  procedure: Procedure,
  kubernetes: string,
): Promise<Measured> {
  const { result, failedRequests } = await underTraffic(cluster.nodes, async () => {
    const started = performance.now();
    const ended = procedure(cluster, kubernetes);
    const apiServersDown = await countApiServersDown(cluster.nodes, ended);
    return { apiServersDown, seconds: (performance.now() - started) / 1_000 };
  });
  await assertVersions(await cluster.upgrades.inNamespace("default"), { talos, kubernetes });
  return { ...result, failedRequests };
}
