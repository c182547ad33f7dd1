import { UpgradeError } from "../../errors/upgrade-error";
import { newImages } from "../../model/changes/kubernetes-images";
import { controlPlanePatches } from "../../model/changes/node-patches";
import type { NodePatch } from "../../model/changes/parts";
import type { Node } from "../../model/node";
import type { Version } from "../../model/version";
import { awaitEtcdHealth } from "../etcd/quorum";
import type { RunState } from "../run-state";
import { throwIfStopped } from "../stopping";
import { describeOutcome } from "../talosctl-command";
import { awaitComponents, withApiServer } from "./await-components";
import { requireComponentsReady } from "./broken-components";
import { applyPatch, preparePatch } from "./patch-images";
import { pullingKubeProxy } from "./pull-proxy";
import { requirePatchKept } from "../other-writers";

/** After this time, the wait looks for a crash loop. */
const usualRestartMs = 90_000;
/** The first node shows whether the version starts at all. */
const firstSteadyMs = 10_000;
const laterSteadyMs = 5_000;

interface Turn {
  readonly node: Node;
  readonly change: NodePatch;
}

interface TurnHooks {
  /** Throws if the node must not change. */
  readonly before: (node: Node) => Promise<void>;
  /** Called once the node's components are ready again. */
  readonly after: (node: Node) => Promise<void>;
}

/**
 * Changes the control plane one node at a time. talosctl does not wait for an API server
 * that its scheduler's change has restarted, and can have all of them down (siderolabs/talos#14152).
 *
 * @throws UpgradeError IMAGE_NOT_PULLED, COMPONENT_NOT_READY, QUORUM_AT_RISK, and those of `preparePatch` and `applyPatch`.
 */
export async function patchControlPlane(
  run: RunState,
  version: Version,
  hooks: TurnHooks,
): Promise<void> {
  const changes = controlPlanePatches(version, run.snapshot);
  const turns = changes.flatMap((change) =>
    run.snapshot.nodes.filter(({ name }) => name === change.node).map((node) => ({ node, change })),
  );
  const pulls = await Promise.allSettled(
    turns.map(({ node, change }) => pullImages(run, node, change)),
  );
  for (const pull of pulls) if (pull.status === "rejected") throw pull.reason;
  await pullingKubeProxy(run, version, () => takeTurns(run, turns, hooks));
}

async function takeTurns(run: RunState, turns: readonly Turn[], hooks: TurnHooks): Promise<void> {
  for (const [index, { node, change }] of turns.entries()) {
    await awaitEtcdHealth(run);
    await hooks.before(node);
    try {
      await patchNode(run, node, change, index === 0 ? firstSteadyMs : laterSteadyMs);
      await hooks.after(node);
    } finally {
      run.ports.reporter.emit({
        kind: "phase-started",
        of: "node",
        name: node.name,
        does: undefined,
      });
    }
  }
}

/** The kubelet stops a static pod before it pulls the new image. */
async function pullImages(run: RunState, node: Node, { part }: NodePatch): Promise<void> {
  const { name, address } = node;
  const options = {
    namespace: "cri",
    deadlineMs: run.request.timeouts.nodeMs,
    signal: run.stopping.signal,
  } as const;
  for (const image of Object.values(newImages(part, node))) {
    const result = await run.ports.talosctl.pullImage(address, image, options);
    if (result.exitCode === 0) continue;
    throwIfStopped(run, `before ${name} had its images`);
    const values = {
      node: name,
      address,
      image,
      oneImage: image,
      outcome: describeOutcome(result),
    };
    throw new UpgradeError("IMAGE_NOT_PULLED", { values });
  }
}

async function patchNode(
  run: RunState,
  known: Node,
  change: NodePatch,
  steadyMs: number,
): Promise<void> {
  const { from, to, part } = change;
  const node = await preparePatch(run, known, change);
  await applyPatch(run, node, change);
  const awaited = { images: withApiServer(node, newImages(part, node)), steadyMs };
  let missing = await awaitComponents(run, node, { ...awaited, deadlineMs: usualRestartMs });
  // This also finds a component that has crashed on an earlier node in the meantime.
  await requireComponentsReady(run, to);
  missing &&= await awaitComponents(run, node, {
    ...awaited,
    deadlineMs: run.request.timeouts.verifyMs,
  });
  if (missing !== undefined) {
    await requirePatchKept(run, node, change);
    const outcome = `the machine configuration of ${node.name} was patched`;
    throw new UpgradeError("KUBERNETES_NOT_UPGRADED", { values: { from, to, outcome, missing } });
  }
  run.ports.reporter.emit({
    kind: "node-upgraded",
    node: node.name,
    version: to,
    component: "control plane",
  });
}
