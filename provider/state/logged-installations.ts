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

type Logs = Pick<NodeLogs, "serviceLog">;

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

/** Undefined also if the log cannot be read. */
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
  const log = await unlessPortError(talos.serviceLog(address, "machined", allLines));
  const found = parseInstallationLog(log ?? "");
  return found && { node: name, address, bootId, ...found };
}

// Talos 1.13 logs key=value pairs, and 1.14 JSON fields (v1.13.9 and v1.14.0-rc.1 internal/app/lifecycle/lifecycle.go).
const started = /starting upgrade(?:: | \{.*")installer_image(?:=|": ?")([\w.:/@+-]{1,500})[,"]/;
const ended =
  /upgrade (?:completed|failed)(?: successfully)?(?:: | \{.*")exit_code(?:=|": ?)(-?\d+)/;

/** The installer's output, which may quote anything. */
const progress = "upgrade progress";

/**
 * The last installation that has completed, or else one that has started and not ended. In a log that has wrapped, an
 * end without its start names no image, and is ignored.
 */
export function parseInstallationLog(
  log: string,
): Pick<LoggedInstallation, "image" | "isComplete"> | undefined {
  let running: string | undefined;
  let installed: string | undefined;
  for (const line of log.split("\n")) {
    if (line.includes(progress)) continue;
    running = started.exec(line)?.[1] ?? running;
    const exitCode = ended.exec(line)?.[1];
    if (exitCode === undefined) continue;
    if (exitCode === "0") installed = running ?? installed;
    running = undefined;
  }
  const image = installed ?? running;
  return image === undefined
    ? undefined
    : { image: storableImage(image), isComplete: installed !== undefined };
}
