import { imageAt } from "../../../model/changes/kubernetes-images";
import type { PatchPart } from "../../../model/changes/parts";
import { installerContents } from "../../../model/images";
import { controlPlaneNames, type KubernetesImages, type Node } from "../../../model/node";
import { minorDistance } from "../../../model/version";
import { pacedMs } from "../../../ports";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { type ComponentAt, readContainers } from "../../cluster/control-plane/component-containers";
import { findFailedComponent } from "../../cluster/control-plane/failed-components";
import { checkApiServer } from "../../cluster/control-plane/serving-api-servers";

/** Even a cancelled run waits this long, so that it usually leaves every API server running. */
const usualRestartMs = 90_000;

interface AwaitedComponents {
  readonly images: KubernetesImages;
  /** How long the same containers must run. Before Talos 1.14, an API server that keeps crashing is Ready in between. */
  readonly steadyMs: number;
}

/** The components that restart when the node gets these images: a new scheduler restarts the API server too. */
export function withApiServer({ configuration }: Node, images: KubernetesImages): KubernetesImages {
  const image = configuration?.images["kube-apiserver"];
  return image === undefined ? images : { "kube-apiserver": image, ...images };
}

/** Waits until the node's control-plane components run the images. Returns what is missing if one fails, or at the timeout. */
export async function awaitComponents(
  run: RunState,
  node: Node,
  { images, steadyMs }: AwaitedComponents,
): Promise<string | undefined> {
  const wanted = controlPlaneNames.flatMap((component) => {
    const { version } = installerContents(images[component] ?? "");
    return version === undefined ? [] : { address: node.address, component, version };
  });
  const { clock } = run.ports;
  const started = clock.now();
  let running = { ids: "", since: clock.now() };
  const poll = async (): Promise<PollResult<string | undefined>> => {
    const failure = await findFailedComponent(run);
    if (failure !== undefined) return { kind: "passed", value: failure };
    const ids: string[] = [];
    for (const each of wanted) {
      const containers = await readContainers(run.ports.talos, each);
      const id = containers?.find(({ state }) => state === "running")?.id;
      if (containers !== undefined && id === undefined)
        return {
          kind: "waiting",
          reason: `${each.component} ${each.version} is not running on ${node.name}`,
        };
      ids.push(id ?? "unknown");
    }
    if (ids.join() !== running.ids) running = { ids: ids.join(), since: clock.now() };
    if (clock.now() - running.since < pacedMs(clock, steadyMs))
      return { kind: "waiting", reason: "its containers must keep running" };
    const server = await checkApiServer(run, node);
    return server.kind === "passed" ? checkPods(run, node.name, wanted) : server;
  };
  run.inFlight.noteRestart(node.name);
  const result = await waitFor(run.ports, {
    node: node.name,
    what: "its control-plane components to restart",
    awaitsResponse: true,
    deadlineMs: usualRestartMs + run.request.timeouts.verifyMs + steadyMs,
    interruption: () =>
      clock.now() - started < usualRestartMs
        ? undefined
        : abortError(run, `while the control plane of ${node.name} restarted`),
    intervalMs: 1_000,
    poll,
  });
  const missing = result.kind === "passed" ? result.value : result.lastReason;
  if (missing === undefined) run.inFlight.noteReturn(node.name);
  return missing;
}

async function checkPods(
  run: RunState,
  node: string,
  wanted: readonly ComponentAt[],
): Promise<PollResult<undefined>> {
  const { nodes } = await run.observe({});
  const ready =
    nodes.find(({ name }) => name === node)?.components.filter((pod) => pod.ready) ?? [];
  const missing = wanted.find(
    ({ component, version }) =>
      !ready.some((pod) => pod.name === component && pod.version === version),
  );
  if (missing === undefined) return { kind: "passed", value: undefined };
  return {
    kind: "waiting",
    reason: `${missing.component} ${missing.version} is not ready on ${node}`,
  };
}

/** A kubelet of another minor restarts the static pods of its node. */
export function restartsStaticPods({ components }: Node, { from, to }: PatchPart): boolean {
  return components.length > 0 && minorDistance(from, to) !== 0;
}

/**
 * The next control-plane node must wait for the static pods that a new kubelet restarts, or several API servers would be
 * down at once. Returns what is missing if it times out.
 */
export async function awaitStaticPods(
  run: RunState,
  node: Node,
  part: PatchPart,
): Promise<string | undefined> {
  if (!restartsStaticPods(node, part)) return undefined;
  const images = Object.fromEntries(
    node.components.map(({ name, version }) => [name, imageAt(node, name, version)]),
  );
  return awaitComponents(run, node, {
    images,
    steadyMs: 10_000,
  });
}
