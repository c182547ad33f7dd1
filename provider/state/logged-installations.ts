import { storableImage } from "../errors/redact";
import { desiredSystem, requestedSchematic, selects } from "../model/desired-system";
import type { LoggedInstallation } from "../model/fallback";
import type { Node } from "../model/node";
import { hasLifecycleApi } from "../model/plan";
import { currentRebootRequest, isRebootDue } from "../model/reboot-request";
import type { Request } from "../model/request";
import type { NodesOf } from "../model/snapshot";
import { unlessPortError } from "../ports";
import type { NodeLogs } from "../ports/node-logs";

type Logs = Pick<NodeLogs, "serviceLog" | "kernelLog">;

/** More than fit into the 1 MiB that Talos keeps (v1.13.9 internal/app/machined/pkg/runtime/logging/circular.go). */
const allLines = 100_000;

/**
 * The installations that the nodes to be rebooted have logged in their current boot. talosctl 1.13 installs before it
 * drains, so a manual upgrade that fails leaves one behind. Sends no request if no node is to be rebooted.
 */
export async function readLoggedInstallations(
  talos: Logs,
  { nodes }: Pick<NodesOf, "nodes">,
  request: Request,
): Promise<readonly LoggedInstallation[]> {
  const reboot = currentRebootRequest(request, nodes);
  const rebooted = nodes
    .filter((node) => node.lock === undefined && selects(request, node, request))
    .filter((node) => isRebootDue(reboot, node) || mayChange(node, request));
  const found = await Promise.all(rebooted.map((node) => readLoggedInstallation(talos, node)));
  return found.filter((each) => each !== undefined);
}

function mayChange(node: Node, request: Request): boolean {
  if (request.rebootIfStaged && node.staged) return true;
  const desired = desiredSystem(node, request);
  const { talosVersion = node.talosVersion } = desired;
  const schematic = requestedSchematic(desired) ?? node.schematic?.id;
  return talosVersion !== node.talosVersion || schematic !== node.schematic?.id;
}

/**
 * With the console's dashboard, machined's log wraps within 20 minutes. Talos 1.13 and the releases from 1.14.6 on
 * also write the start and the end to the kernel log, which lasts much longer. Undefined also if no log can be read.
 */
export async function readLoggedInstallation(
  talos: Logs,
  {
    name,
    address,
    bootId,
    talosVersion,
  }: Pick<Node, "name" | "address" | "bootId" | "talosVersion">,
): Promise<LoggedInstallation | undefined> {
  if (!hasLifecycleApi(talosVersion)) return undefined;
  const [machined = "", kernel = ""] = await Promise.all([
    unlessPortError(talos.serviceLog(address, "machined", allLines)),
    unlessPortError(talos.kernelLog(address)),
  ]);
  const found = parseInstallationLogs({ machined, kernel });
  return found && { node: name, address, bootId, ...found };
}

type Installation = Pick<LoggedInstallation, "image" | "isComplete">;

/** The installation that has, or may have, changed what the node boots next. */
export function parseInstallationLogs(logs: {
  readonly machined: string;
  readonly kernel: string;
}): Installation | undefined {
  const [recent, all] = [parseLog(logs.machined), parseLog(logs.kernel)];
  // Only machined's log has the installer's output, which can show that a failure has changed nothing.
  const attempts = [...all.slice(0, Math.max(0, all.length - recent.length)), ...recent];
  const last =
    attempts.findLast(({ result }) => result === "complete") ??
    attempts.findLast(({ result }) => result === "unconfirmed");
  return last && { image: storableImage(last.image), isComplete: last.result === "complete" };
}

// Talos 1.13 logs key=value pairs, and later releases JSON fields (internal/app/lifecycle/lifecycle.go of v1.13.9,
// v1.14.0-rc.1 and 4fb48dfa).
const started =
  /(?:starting upgrade|upgrade via LifecycleService started)(?:: | \{.*")installer_image(?:=|": ?")([\w.:/@+-]{1,500})[,"]/;
const succeeded =
  /upgrade (?:completed(?: successfully)?|via LifecycleService succeeded)(?::| \{|$)/;

/** The installer's output, which may quote anything. */
const progress = "upgrade progress";

interface Attempt {
  readonly image: string;
  /** An installer that fails, or has not ended, may have switched the boot entry already. */
  result: "complete" | "unconfirmed" | "untouched";
}

/** In a log that has wrapped, an end without its start names no image, and is ignored. */
function parseLog(log: string): readonly Attempt[] {
  const attempts: Attempt[] = [];
  for (const line of log.split("\n")) {
    const last = attempts.at(-1);
    if (line.includes(progress)) {
      if (last !== undefined && isEarlyInstallerFailure(line)) last.result = "untouched";
      continue;
    }
    const image = started.exec(line)?.[1];
    if (image !== undefined) attempts.push({ image, result: "unconfirmed" });
    else if (last !== undefined && succeeded.test(line)) last.result = "complete";
  }
  return attempts;
}

/**
 * The installer validates the configuration and the host, and copies the new system, before it changes the boot entry
 * (v1.13.0 cmd/installer, pkg/imager/utils/copy.go).
 */
export function isEarlyInstallerFailure(output: string): boolean {
  return /error loading machine configuration|machine configuration is invalid|pre-flight checks failed|error copying .*->/.test(
    output,
  );
}
