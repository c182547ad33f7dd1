import type { Message } from "../../../errors/message";
import { clusterCommand } from "../../../errors/shell-commands";
import { redactOutput, redactUserOutput } from "../../../errors/redact";
import { installerContents } from "../../../model/images";
import type { ControlPlaneComponent } from "../../../model/node";
import type { Version } from "../../../model/version";
import { type ContainerFacts, type TalosApi, unlessPortError } from "../../../ports";

/** One version of a control-plane component on one node. */
export interface ComponentAt {
  readonly address: string;
  readonly component: ControlPlaneComponent["name"];
  readonly version: Version;
}

/** The component's containers of that version; undefined if the node does not list them. */
export async function readContainers(
  talos: TalosApi,
  { address, component, version }: ComponentAt,
): Promise<readonly ContainerFacts[] | undefined> {
  const all = await unlessPortError(talos.containers(address));
  return all?.filter(({ id, image }) => {
    // Talos reports a digest instead of a tag if it cannot match the container to an image.
    const { version: runs = version } = installerContents(image);
    return isContainerOf(component, { id }) && runs === version;
  });
}

export function isContainerOf(
  component: ComponentAt["component"],
  { id }: Pick<ContainerFacts, "id">,
): boolean {
  return id.startsWith(`kube-system/${component}-`) && id.includes(`:${component}:`);
}

/** Whether a container has exited and none runs in its place. */
export function isCrashed(containers: readonly ContainerFacts[] = []): boolean {
  const states = containers.map(({ state }) => state);
  return states.includes("exited") && !states.includes("running");
}

/** The errors at the end of the component's log, redacted, and the command that prints all of it. */
export async function readErrors(
  talos: TalosApi,
  at: ComponentAt,
): Promise<{ readonly lines: readonly string[]; readonly command: Message }> {
  const containers = (await readContainers(talos, at)) ?? [];
  const container = containers.find(({ state }) => state === "exited") ?? containers[0];
  // Without a container, only the kubelet knows why it was not started.
  if (container === undefined)
    return { lines: [], command: clusterCommand`talosctl logs kubelet -n ${at.address}` };
  const log = await unlessPortError(talos.containerLog(at.address, container.id));
  // Without the id, Talos picks one of the pod's containers, so the command survives a restart.
  const name = container.id.replace(/:\w+$/, "");
  return {
    lines: errorLines(log ?? ""),
    command: clusterCommand`talosctl logs -k ${name} -n ${at.address}`,
  };
}

const maxLines = 3;
const maxLineLength = 500;

/** The last distinct errors in a CRI log of klog or JSON lines, or else its last lines. */
export function errorLines(log: string): readonly string[] {
  // Redact first: a key spans several lines, and a truncated secret would not be recognized.
  const text = redactOutput(redactUserOutput(log.replace(/^\S+ std(?:out|err) [FP] /gm, "")));
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  const errors = lines.filter((line) => /^(?:[EF]\d{4} |error\b|panic:|\{.*"err":)/i.test(line));
  const messages = (errors.length > 0 ? errors : lines).map((line) =>
    line
      .replace(/^[IWEF]\d{4} [^\]]*\] /, "")
      .replace(/\p{C}/gu, " ")
      .slice(0, maxLineLength),
  );
  return [...new Set(messages.toReversed())].slice(0, maxLines).toReversed();
}
