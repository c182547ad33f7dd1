import { type Message, msg } from "../errors/message";
import { clusterCommand } from "../errors/shell-commands";
import type { Node, PendingService } from "../model/node";
import { type ServiceFacts, type TalosApi, unlessPortError } from "../ports";

/**
 * The services that keep a node in stage `booting`; empty if the node does not list its services. The machine status
 * omits an extension service that has never run (v1.13.0 controllers/v1alpha1/service.go).
 */
export async function readPendingServices(
  talos: Pick<TalosApi, "services">,
  address: string,
): Promise<readonly PendingService[]> {
  const services = (await unlessPortError(talos.services(address))) ?? [];
  return services
    .filter((service) => !isUp(service))
    .map(({ id, state, lastEvent, lastEventAt }) => ({ id, state, lastEvent, lastEventAt }));
}

/** What the boot sequence waits for (v1.13.0 internal/app/machined/pkg/system/service_runner.go, StateEventUp). */
export function isUp({ state, running, healthy }: ServiceFacts): boolean {
  return running ? healthy : state === "Finished" || state === "Skipped";
}

type StagedNode = Pick<Node, "name" | "stage" | "pendingServices">;

/** Such as `cp-1 is booting and waits for service ext-tailscale (Waiting: Waiting for file …)`. */
export function describeStage({ name, stage, pendingServices = [] }: StagedNode): string {
  if (pendingServices.length === 0) return `${name} is ${stage}`;
  const services = pendingServices.map(({ id, state, lastEvent }) =>
    lastEvent === "" ? `${id} (${state})` : `${id} (${state}: ${lastEvent})`,
  );
  const noun = services.length === 1 ? "service" : "services";
  return `${name} is ${stage} and waits for ${noun} ${services.join(", ")}`;
}

/** v1.13.0 internal/app/machined/pkg/system/services/extension.go, ID. */
export function isExtensionService({ id }: Pick<PendingService, "id">): boolean {
  return id.startsWith("ext-");
}

/** What to do about nodes that do not finish booting; empty if none waits for a service. */
export function bootRemedy(nodes: readonly Pick<Node, "address" | "pendingServices">[]): Message {
  const waiting = nodes.filter(({ pendingServices = [] }) => pendingServices.length > 0);
  if (waiting.length === 0) return "";
  const addresses = waiting.map(({ address }) => address).join(",");
  const fix = waiting.some(({ pendingServices = [] }) => pendingServices.some(isExtensionService))
    ? "Provide what the extension needs, such as its device, its ExtensionServiceConfig or an EtcFileConfig, or install an image without that extension."
    : "Fix what the service is waiting for.";
  // v1.13.0 pkg/machinery/constants/constants.go, BootTimeout.
  return msg`Check with: ${clusterCommand`talosctl services -n ${addresses}`}. Also see: ${clusterCommand`talosctl logs <service> -n ${addresses}`}. ${fix} Talos reboots a node that is still booting after 70 minutes.`;
}
