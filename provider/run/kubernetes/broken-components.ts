import { UpgradeError } from "../../errors/upgrade-error";
import { installerContents } from "../../model/images";
import { type ControlPlaneComponent, type Node, controlPlaneNames } from "../../model/node";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { Version } from "../../model/version";
import { configurationReader } from "../../observe/configuration-reader";
import { unlessPortError } from "../../ports";
import { waitFor } from "../../verify/wait-for";
import type { RunState } from "../run-state";
import { abortError } from "../stopping";
import { isCrashed, readContainers, readErrors } from "./component-containers";

// The kubelet restarts a container that crashed after 10, 20 and 40 s.
const crashLoopMs = 120_000;
const intervalMs = 5_000;
// A container that crashes runs for a moment after each restart.
const passesAfterFailure = 4;

/** A component as it was before the hop. */
interface Changed {
  readonly node: Node;
  readonly component: ControlPlaneComponent;
}

/**
 * Waits until every control-plane component that this hop has changed is ready. Needs only the Talos API.
 *
 * Only an API server that keeps crashing ends the wait early. The other components also crash while the API server
 * restarts, which it does for a new scheduler too, and the kubelet then delays their next start by up to five minutes.
 *
 * @throws UpgradeError COMPONENT_NOT_READY, after it has reported the errors in the component's log; RUN_STOPPED.
 */
export async function requireComponentsReady(run: RunState, version: Version): Promise<void> {
  let broken = await findBroken(run, version);
  if (broken.length === 0) return;
  const { clock } = run.ports;
  const started = clock.now();
  const result = await waitFor(run.ports, {
    what: `the control plane to be ready on Kubernetes ${version}`,
    deadlineMs: Math.max(crashLoopMs, run.request.timeouts.verifyMs),
    intervalMs,
    consecutivePasses: passesAfterFailure,
    interruption: () => abortError(run, `during the upgrade of Kubernetes to ${version}`),
    poll: async () => {
      const found = await findBroken(run, version);
      if (found.length === 0) return { kind: "passed", value: undefined };
      broken = found;
      if (clock.now() - started >= crashLoopMs && (await hasCrashedApiServer(run, found, version)))
        return { kind: "failed", error: await explain(run, found, version) };
      const names = found.map(({ node, component }) => `${component.name} on ${node.name}`);
      return { kind: "waiting", reason: `not ready: ${names.join(", ")}` };
    },
  });
  if (result.kind === "timed-out") throw await explain(run, broken, version);
}

async function hasCrashedApiServer(
  { ports }: RunState,
  broken: readonly Changed[],
  version: Version,
): Promise<boolean> {
  const component = "kube-apiserver";
  const containers = broken
    .filter((each) => each.component.name === component)
    .map(({ node: { address } }) => readContainers(ports.talos, { address, component, version }));
  return (await Promise.all(containers)).some((each) => isCrashed(each));
}

/** The components that this hop has changed, and that do not work. */
export async function findBroken(run: RunState, version: Version): Promise<readonly Changed[]> {
  const { talos } = run.ports;
  const seen = await run.observe().catch(() => undefined);
  const byNode = run.snapshot.nodes
    .filter(({ components }) => components.length > 0)
    .map(async (node) => {
      const text = await unlessPortError(talos.machineConfiguration(node.address));
      if (text === undefined) return [];
      const { images } = configurationReader(talos)(text).configuration;
      const changed = node.components
        .filter((before) => before.version !== version)
        .filter(({ name }) => installerContents(images[name] ?? "").version === version)
        .map((component) => ({ node, component }));
      const results = await Promise.all(
        changed.map((each) => isBroken(run, each, { seen, version })),
      );
      // A patch changes a node's components together. Without an API server, none of them can be shown to work.
      if (seen === undefined && results.includes(true)) return changed;
      return changed.filter((_, index) => results[index]);
    });
  return (await Promise.all(byNode)).flat();
}

async function isBroken(
  { ports }: RunState,
  { node, component: { name: component } }: Changed,
  { seen, version }: { readonly seen: ClusterSnapshot | undefined; readonly version: Version },
): Promise<boolean> {
  const containers = await readContainers(ports.talos, {
    address: node.address,
    component,
    version,
  });
  if (seen === undefined) {
    // The other components exit whenever they lose the API. If the API server has run since its start, the cause is elsewhere.
    const isFailing =
      containers?.length === 0 || containers?.some(({ state }) => state === "exited");
    return component === "kube-apiserver" && isFailing === true;
  }
  if (isCrashed(containers)) return true;
  // The pods of a node that is not Ready are reported as not ready, whatever their state.
  const now = seen.nodes.find(({ name, kubernetesReady }) => name === node.name && kubernetesReady);
  const pod = now?.components.find(({ name }) => name === component);
  return now !== undefined && !(pod?.version === version && pod.ready);
}

async function explain(
  { ports }: RunState,
  broken: readonly Changed[],
  version: Version,
): Promise<UpgradeError> {
  const component =
    controlPlaneNames.find((name) => broken.some((each) => each.component.name === name)) ??
    controlPlaneNames[0];
  const affected = broken.filter((each) => each.component.name === component);
  const { name = "", address = "" } = affected[0]?.node ?? {};
  const { lines, command } = await readErrors(ports.talos, { address, component, version });
  // A log can hold secrets that we cannot recognize. Unlike errors and warnings, this is neither stored nor sent.
  if (lines.length > 0) ports.reporter.info(`${name}: ${component} logged: ${lines.join(" | ")}`);
  const quoted = lines.length > 0 ? "The errors in its log are in the output of pulumi up. " : "";
  return new UpgradeError("COMPONENT_NOT_READY", {
    values: {
      component,
      to: version,
      nodes: affected.map(({ node }) => node.name).join(", "),
      log: `${quoted}For details, run: ${command}`,
    },
  });
}
