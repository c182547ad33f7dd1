import { cliCommand } from "../../errors/commands";
import { joinMessages, type Message, msg } from "../../errors/message";
import { kubernetesVersionsOf } from "../../model/snapshot";
import type { UpgradeReport } from "../../model/state";
import { counted, describeDuration, groupBy, listed } from "../../model/text";
import type { RunFacts } from "../../run/job/run-result";
import { highestVersion, isOlder, type Version } from "../../model/version";
import { isSameMachine, type Node } from "../../model/node";
import { describeOverruled } from "../../plan/overruled";

interface Succeeded extends Pick<
  RunFacts,
  "before" | "snapshot" | "started" | "finished" | "overruled" | "allowed"
> {
  readonly report: Partial<Pick<UpgradeReport, "runs" | "backups">> | undefined;
}

/** The last message of a successful run: what runs now, how long it took, the backups, and where to read more. */
export function describeSuccess({
  before,
  snapshot,
  started,
  finished,
  report,
  overruled = [],
  allowed = [],
}: Succeeded): Message {
  const { runs = [], backups = [] } = report ?? {};
  const took = describeDuration(finished - started);
  const resumed = runs.length > 1 ? ` (run ${runs.length} of this upgrade)` : "";
  const talos = [...groupBy(snapshot.nodes, ({ talosVersion }) => talosVersion)].map(
    ([version, nodes]) => `Talos ${version} on ${counted(nodes.length, "node")}`,
  );
  const kubernetes = [...new Set(kubernetesVersionsOf(snapshot))].join(" and ");
  const running = `${talos.join(", ")}, Kubernetes ${kubernetes}`;
  const caveats = [...(overruled.length === 0 ? [] : [describeOverruled(overruled)]), ...allowed];
  const rolledBack = nodesRolledBack({ before, snapshot });
  if (rolledBack.length > 0) {
    return [
      `Done in ${took}: ${running}.`,
      ...caveats,
      "To continue later, request a fixed release, and remove any setting that keeps nodes back.",
      `Rolled back: ${listed(rolledBack, 10)}.`,
    ].join("\n");
  }
  return joinMessages(
    [
      `Done in ${took}${resumed}: ${running}.`,
      ...caveats,
      ...backups.map(
        ({ path, beforeUpgrade }) =>
          `Backup from ${beforeUpgrade ? "before" : "during"} the upgrade: ${path}`,
      ),
      msg`Timeline and checks: ${cliCommand("report")}`,
    ],
    "\n",
  );
}

function nodesRolledBack({ before, snapshot }: Pick<RunFacts, "before" | "snapshot">): string[] {
  const earlier = new Map(before.nodes.map((node) => [node.name, node]));
  return snapshot.nodes.flatMap((node) => {
    const old = earlier.get(node.name);
    if (old === undefined || !isSameMachine(old, node)) return [];
    const versions: string[] = [];
    if (isOlder(node.talosVersion, old.talosVersion)) versions.push(`Talos ${node.talosVersion}`);
    const kubernetes = newestKubernetes(node);
    if (isOlder(kubernetes, newestKubernetes(old))) versions.push(`Kubernetes ${kubernetes}`);
    return versions.length === 0 ? [] : `${node.name} to ${versions.join(" and ")}`;
  });
}

function newestKubernetes({ kubeletVersion, components }: Node): Version {
  return (
    highestVersion([kubeletVersion, ...components.map((pod) => pod.version)]) ?? kubeletVersion
  );
}
