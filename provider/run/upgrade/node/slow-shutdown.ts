import { joinMessages, msg } from "../../../errors/message";
import { componentPatch } from "../../../model/configuration-patch";
import type { Node } from "../../../model/node";
import { describeDuration } from "../../../model/text";
import { isAtLeastMinor } from "../../../model/version";
import type { RunState } from "../../job/run-state";
import { machinePatchCommand } from "../../../model/lossy-talosctl";
import { isFirstMention } from "../../job/repeated-warnings";

const flag = "shutdown-watch-termination-grace-period";

/** The grace period that kube-apiserver uses up while it has open watches (kubernetes/kubernetes#131052). */
const slowMs = 30_000;

/** Recommends the flag once per run, as a warning, which the report keeps. */
export function reportSlowShutdown(run: RunState, node: Node, shutdownMs: number): void {
  if (shutdownMs < slowMs || !lacksFlag(node) || !isFirstMention(run, flag)) return;
  const commands = run.snapshot.nodes.filter(lacksFlag).map((each) => {
    const patch = componentPatch(each, "kube-apiserver", { extraArgs: { [flag]: "2s" } });
    return machinePatchCommand(each, patch);
  });
  run.ports.reporter.warn(
    msg`${node.name}: took at least ${describeDuration(shutdownMs)} to shut down. Without the flag ${flag}, kube-apiserver waits for its open watches. After the upgrade, add the flag to the source of your machine configuration, or patch one node at a time, which restarts its kube-apiserver:\n${joinMessages(commands, "\n")}`,
  );
}

/** kube-apiserver has the flag since Kubernetes 1.27, and an older one would not start with it. */
function lacksFlag({ role, configuration, kubeletVersion }: Node): boolean {
  if (role !== "controlplane" || configuration === undefined) return false;
  const settings = configuration.settings.find(({ component }) => component === "kube-apiserver");
  return isAtLeastMinor(kubeletVersion, 27) && settings?.flags.includes(flag) !== true;
}
