import { setTimeout } from "node:timers/promises";
import { badVersion, nodesOnBadVersion, podNetwork } from "../e2e/real/bad-releases";
import type { ApplicationCluster } from "../e2e/real/install-database";
import { succeed } from "../integration/engine/support/engine";
import { onRealNodes } from "./real-nodes";
import { installServices, resetPlacement } from "./requests/install-services";
import { runShellLoop } from "./requests/shell-loop";
import { startClient } from "./requests/start-client";
import type { Table } from "./table";
import { kubernetesReleases } from "../e2e/real/defaults";

/** Upgrades to the bad release. Rejects if it reports a failure. */
type Procedure = (cluster: ApplicationCluster) => Promise<void>;

interface Measured {
  readonly reportsSuccess: boolean;
  readonly seconds: number;
  readonly sent: number;
  readonly failed: number;
  /** Of the requests in `aftermathMs`. */
  readonly failedAfterwards: number;
  readonly nodesAffected: number;
  readonly nodesLeftOnRelease: number;
}

/** How long the client continues after a procedure has ended. */
const aftermathMs = 15_000;

const pulumiUp: Procedure = async ({ upgrades }) => {
  upgrades.request({ talos: badVersion, kubernetes: kubernetesReleases.running });
  succeed(await upgrades.up().ended);
};

/** The loop goes last, because it does not return the cluster to its old version. */
const procedures: Readonly<Record<string, Procedure>> = {
  "pulumi up": pulumiUp,
  "careful loop": (cluster) => runShellLoop(cluster, badVersion, "careful"),
};

/** Counts the failed requests and the affected nodes when the new Talos drops pod traffic between nodes. */
export function measureBadRelease(): Promise<readonly Table[]> {
  const versions = ["--talos", `1.13.0,${badVersion}`, "--kubernetes", kubernetesReleases.running];
  return onRealNodes([...versions, "--traffic"], async (cluster) => {
    await installServices(cluster);
    const results: Measured[] = [];
    for (const [name, procedure] of Object.entries(procedures)) {
      const measured = await measure(cluster, procedure);
      process.stdout.write(`${name}: ${JSON.stringify(measured)}\n`);
      results.push(measured);
    }
    return [tabulate(results)];
  });
}

async function measure(cluster: ApplicationCluster, procedure: Procedure): Promise<Measured> {
  const { directory } = cluster.nodes;
  const leftOver = await nodesOnBadVersion(directory);
  if (leftOver.length > 0) throw new Error(`Already on Talos ${badVersion}: ${leftOver.join()}`);
  await resetPlacement(cluster);
  const stopClient = await startClient(cluster.nodes);
  const endFault = await podNetwork(cluster);

  const startedAt = Date.now();
  const result = procedure(cluster).then(
    () => true,
    () => false,
  );
  const affected = await collectAffectedNodes(directory, result);
  const endedAt = Date.now();

  await setTimeout(aftermathMs);
  const routes = await stopClient();
  await endFault();
  const failures = routes.flatMap((route) => route.failures);
  return {
    reportsSuccess: await result,
    seconds: (endedAt - startedAt) / 1_000,
    sent: routes.reduce((sum, route) => sum + route.sent, 0),
    failed: failures.length,
    failedAfterwards: failures.filter((at) => at > endedAt).length,
    nodesAffected: affected.size,
    nodesLeftOnRelease: (await nodesOnBadVersion(directory)).length,
  };
}

/** The nodes that boot the bad release before `end` resolves, even if they are rolled back. */
async function collectAffectedNodes(
  directory: string,
  end: Promise<unknown>,
): Promise<ReadonlySet<string>> {
  const affected = new Set<string>();
  while (await Promise.race([end.then(() => false), setTimeout(1_000, true)]))
    for (const node of await nodesOnBadVersion(directory)) affected.add(node);
  return affected;
}

function tabulate(results: readonly Measured[]): Table {
  const row = (title: string, figure: (measured: Measured) => number): readonly string[] => [
    title,
    ...results.map((measured) => figure(measured).toFixed(0)),
  ];
  return {
    title: "A Talos release that drops pod traffic between nodes, on real 3+1 nodes, one run each",
    columns: ["", ...Object.keys(procedures)],
    rows: [
      ["reports", ...results.map(({ reportsSuccess }) => (reportsSuccess ? "success" : "failure"))],
      row("duration in seconds", ({ seconds }) => seconds),
      row("requests", ({ sent }) => sent),
      row("failed", ({ failed }) => failed),
      row(`  in the ${aftermathMs / 1_000} s after the end`, (each) => each.failedAfterwards),
      row("nodes that booted the release", ({ nodesAffected }) => nodesAffected),
      row("nodes left on it", ({ nodesLeftOnRelease }) => nodesLeftOnRelease),
    ],
  };
}
