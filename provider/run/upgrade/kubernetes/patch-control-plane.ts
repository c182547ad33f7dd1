import { UpgradeError } from "../../../errors/upgrade-error";
import { newImages } from "../../../model/changes/kubernetes-images";
import { controlPlanePatches } from "../../../model/changes/node-patches";
import type { NodePatch } from "../../../model/changes/parts";
import type { Node } from "../../../model/node";
import { type Version, minorDistance } from "../../../model/version";
import { awaitEtcdHealth } from "../../cluster/etcd/quorum";
import type { RunState } from "../../job/run-state";
import { awaitComponents, withApiServer } from "./await-components";
import { findBroken } from "./broken-components";
import { applyPatch, preparePatch } from "./patch-images";
import { pullingKubeProxy } from "./pull-proxy";
import { requirePatchKept } from "../../job/hop/other-writers";
import { pullAll, type ImagePull } from "../../cluster/images/pull-image";
import { apiServerVersionsOf } from "../../../model/snapshot";
import { componentError } from "./component-error";

/** The first node shows whether the version starts at all. */
const firstSteadyMs = 10_000;
const laterSteadyMs = 5_000;
/** Once a second API server has the new minor, no way leads back. */
const newMinorSteadyMs = 120_000;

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
  // The kubelet stops a static pod before it pulls the new image.
  await pullAll(run, turns.flatMap(pullsOf));
  await pullingKubeProxy(run, version, () => takeTurns(run, turns, hooks));
}

async function takeTurns(run: RunState, turns: readonly Turn[], hooks: TurnHooks): Promise<void> {
  for (const [index, { node, change }] of turns.entries()) {
    await awaitEtcdHealth(run);
    await hooks.before(node);
    try {
      await patchNode(
        run,
        node,
        change,
        index === 0 ? firstSteadyMsOf(run, change.to) : laterSteadyMs,
      );
      if (beginsPass(change, turns[index - 1]?.change)) run.comparisons.paths.expire();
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

/** The first new instance of a component can affect the pods of any node. */
function beginsPass({ part }: NodePatch, previous: NodePatch | undefined): boolean {
  const changed = previous?.part.previousTags ?? {};
  return Object.keys(part.previousTags).some((component) => !(component in changed));
}

function pullsOf({ node, change }: Turn): readonly ImagePull[] {
  const images = Object.values(newImages(change.part, node));
  return images.map((image) => ({
    node: node.name,
    address: node.address,
    image,
    namespace: "cri",
  }));
}

function firstSteadyMsOf({ snapshot }: Pick<RunState, "snapshot">, version: Version): number {
  const isNewMinor = apiServerVersionsOf(snapshot).every(
    (each) => minorDistance(each, version) > 0,
  );
  return isNewMinor ? newMinorSteadyMs : firstSteadyMs;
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
  const missing = await awaitComponents(run, node, {
    images: withApiServer(node, newImages(part, node)),
    steadyMs,
  });
  if (missing !== undefined) {
    await requirePatchKept(run, node, change);
    const broken = await findBroken(run, to);
    if (broken.length > 0) throw await componentError(run, broken, to);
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
