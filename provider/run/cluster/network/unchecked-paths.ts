import { msg } from "../../../errors/message";
import { podPaths } from "../../../model/path-names";
import { deployProbeCommand, isProbeDaemon, probeNamespace } from "../../../model/probe-pod";
import { groupBy, listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { isServing } from "../../../workloads/pod";
import { isLossAllowed } from "../../job/allow/overruling";
import type { RunState } from "../../job/run-state";
import { reportOnce } from "../../job/repeated-warnings";

const titles = { dns: "DNS", service: "Services", pod: "traffic to other nodes' pods" } as const;

/** Names the paths that no pod on these nodes has shown to work, in one line for each reason. Call after their last test. */
export async function reportUncheckedPaths(run: RunState, nodes: readonly string[]): Promise<void> {
  if (isLossAllowed(run, "pod-network")) return;
  const paths = podPaths.filter((path) => path !== "pod" || run.snapshot.nodes.length > 1);
  const gaps = nodes.flatMap((node) =>
    paths.flatMap((path) => {
      const result = run.comparisons.paths.latest(node)[path];
      if (result?.kind === "works" || result?.kind === "fails") return [];
      const { kind = "no-baseline", reason = "it was not seen to work before the change" } =
        result ?? {};
      return { node, path, reason, needsDaemon: kind === "not-run" && path !== "pod" };
    }),
  );
  const silent = nodes.filter(
    (node) => run.comparisons.paths.latest(node).IPv4?.kind === "no-target",
  );
  if (silent.length > 0 && run.snapshot.kubeProxy.length > 0)
    reportOnce(
      run,
      `Not checked: kube-proxy's rules on ${listed(silent)}, because its health port 10256 does not respond to the API server.`,
    );
  if (gaps.length === 0) return;
  const watched = await nodesWithProbeDaemon(run);
  const open = gaps.filter(({ node, path }) => path === "pod" || !watched.has(node));
  for (const [reason, group] of groupBy(open, (gap) => gap.reason)) {
    const what = [...new Set(group.map(({ path }) => titles[path]))].join(", ");
    const where = listed([...new Set(group.map(({ node }) => node))]);
    const remedy = group.some(({ needsDaemon }) => needsDaemon)
      ? msg` A DaemonSet can check DNS and Services instead: ${deployProbeCommand}`
      : "";
    reportOnce(run, msg`Not checked: ${what} from pods on ${where}, because ${reason}.${remedy}`);
  }
}

/** Its pods are ready only while DNS and Services work. */
async function nodesWithProbeDaemon({ ports }: RunState): Promise<ReadonlySet<string>> {
  const selection = { namespace: probeNamespace };
  const pods = (await unlessPortError(ports.kubernetes.listPods(selection, "watch"))) ?? [];
  return new Set(
    pods.filter((pod) => isProbeDaemon(pod) && isServing(pod)).map(({ node }) => node),
  );
}
