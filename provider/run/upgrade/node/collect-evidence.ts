import { reasonOf } from "../../../errors/upgrade-error";
import { type Fields, fieldsOf, textIn } from "../../../model/fields";
import type { Node } from "../../../model/node";
import { type ContainerFacts, type Ports, type ServiceFacts, timeOfDay } from "../../../ports";
import { isUp } from "../../../ports/pending-services";
import { withinDeadline } from "../../../ports/waiting";
import type { PodFacts } from "../../../workloads/pod";
import { nameOf } from "../../../model/text";
import { stallReason } from "../../../workloads/failing-pods";

type SourcePorts = Pick<Ports, "talos" | "kubernetes" | "clock">;
type Target = Pick<Node, "name" | "address">;

/** The timeout of each of the two rounds of requests: the lists, and then the logs. */
const readMs = 12_000;
/** The most services, containers or pods whose logs or events are read. */
const maxSources = 16;
const maxSectionBytes = 128 * 1024;

/** A service that keeps crashing may be running at the moment of the list. */
const essentialServices = ["machined", "etcd", "kubelet", "cri"];

/** A node's logs and events as one text, which says why a source could not be read. Secret. Never throws. */
export async function collectEvidence(ports: SourcePorts, node: Target): Promise<string> {
  const { talos, kubernetes, clock } = ports;
  const time = new Date(timeOfDay(clock)).toISOString();
  const pods = withinDeadline(clock, readMs, kubernetes.podsOnNode(node.name));
  const unready = pods.then((all) => all.filter(isUnready)).catch(() => []);
  const sections = await Promise.all([
    readServices(ports, node),
    readSection(ports, "pods", async () => (await pods).map(describePod).join("\n")),
    readContainers(ports, node, unready),
    readEvents(ports, node, unready),
    readSection(ports, "kernel log", () => talos.kernelLog(node.address)),
  ]);
  return [`${node.name} (${node.address}) at ${time}\n`, ...sections.flat()].join("\n");
}

async function readSection(
  { clock }: SourcePorts,
  title: string,
  read: () => Promise<string>,
): Promise<string> {
  try {
    return formatSection(title, await withinDeadline(clock, readMs, read()));
  } catch (error) {
    return formatFailure(title, error);
  }
}

function formatFailure(title: string, error: unknown): string {
  return formatSection(title, `Cannot be read: ${reasonOf(error)}`);
}

function formatSection(title: string, text: string): string {
  const bytes = Buffer.from(text.trimEnd());
  const note = bytes.length > maxSectionBytes ? " (the end only)" : "";
  const section = `==> ${title}${note} <==\n${bytes.subarray(-maxSectionBytes).toString()}\n`;
  // Any pod can write escape sequences, and the text will be printed to a terminal.
  return section.replace(/[^\P{Cc}\n\t]/gu, "?");
}

async function readServices(ports: SourcePorts, { address }: Target): Promise<string[]> {
  let services: readonly ServiceFacts[];
  try {
    services = await withinDeadline(ports.clock, readMs, ports.talos.services(address));
  } catch (error) {
    return [formatFailure("services", error)];
  }
  const lines = services.map(({ id, state, lastEvent }) => `${id} ${state} ${lastEvent}`);
  const list = formatSection("services", lines.join("\n"));
  const chosen = services.filter((each) => !isUp(each) || essentialServices.includes(each.id));
  // Talos' controllers log why they reject a configuration.
  const ids = [...chosen.map(({ id }) => id), "controller-runtime"];
  const logs = ids
    .slice(0, maxSources)
    .map((id) => readSection(ports, `service ${id}`, () => ports.talos.serviceLog(address, id)));
  return [list, ...(await Promise.all(logs))];
}

/** Reads the logs through Talos, which needs neither the kubelet nor permission to read the logs of pods. */
async function readContainers(
  ports: SourcePorts,
  { address }: Target,
  unready: Promise<readonly PodFacts[]>,
): Promise<string[]> {
  let all: readonly ContainerFacts[];
  try {
    all = await withinDeadline(ports.clock, readMs, ports.talos.containers(address));
  } catch (error) {
    return [formatFailure("containers", error)];
  }
  const containers = all.filter(({ state }) => state !== "other");
  const lines = containers.map(({ id, state, image }) => `${id} ${state} ${image}`);
  const list = formatSection("containers", lines.join("\n"));
  const prefixes = (await unready).map(({ namespace, name }) => `${namespace}/${name}:`);
  const ofUnready = containers.filter(({ id }) => prefixes.some((each) => id.startsWith(each)));
  // Exited containers come last, because they include the init containers of healthy pods.
  const exited = containers.filter(({ state }) => state === "exited");
  const logs = [...new Set([...ofUnready, ...exited])]
    .slice(0, maxSources)
    .map(({ id }) =>
      readSection(ports, `container ${id}`, () => ports.talos.containerLog(address, id)),
    );
  return [list, ...(await Promise.all(logs))];
}

async function readEvents(
  ports: SourcePorts,
  node: Target,
  unready: Promise<readonly PodFacts[]>,
): Promise<string[]> {
  const read = (title: string, namespace: string, involvedName: string): Promise<string> =>
    readSection(ports, `events of ${title}`, async () => {
      const selection = { apiVersion: "v1", kind: "Event", namespace, involvedName };
      const events = (await ports.kubernetes.objects(selection)) ?? [];
      return events.map(describeEvent).sort().join("\n");
    });
  const ofNode = read("the node", "default", node.name);
  const ofPods = (await unready)
    .slice(0, maxSources)
    .map(({ namespace, name }) => read(`pod ${namespace}/${name}`, namespace, name));
  return Promise.all([ofNode, ...ofPods]);
}

function isUnready({ ready, phase }: PodFacts): boolean {
  return !ready && phase !== "Succeeded";
}

function describePod(pod: PodFacts): string {
  return `${nameOf(pod)} ${stallReason(pod) ?? pod.phase} ${pod.ready ? "ready" : "not ready"}`;
}

function describeEvent({ lastTimestamp, metadata, type, reason, message }: Fields): string {
  const time = lastTimestamp ?? fieldsOf(metadata)["creationTimestamp"];
  return [time, type, reason, message].map(textIn).join(" ");
}
