import { previousImages } from "../../../model/changes/kubernetes-images";
import { patchOf } from "../../../model/changes/node-patches";
import type { PatchPart } from "../../../model/changes/parts";
import { type Node, controlPlaneNames } from "../../../model/node";
import type { Version } from "../../../model/version";
import { unlessPortError } from "../../../ports";
import { callFailedError } from "../../../verify/wait-for";
import type { RunState } from "../../job/run-state";
import { awaitComponents, awaitStaticPods, withApiServer } from "./await-components";
import { awaitKubelet, findKubeletProblem } from "./await-kubelet";
import { findBroken } from "./broken-components";
import { hasFailedOn } from "../../cluster/control-plane/failed-components";

/** How a run checks each kind of patch. `applyPatch` and `revertPatch` write the images of all kinds in the same way. */
interface PatchEffects {
  /** Whether the patched components are seen to fail with this version. What cannot be read accuses nobody. */
  readonly isDown: (run: RunState, node: Node, version: Version) => Promise<boolean>;
  /** Waits until the previous images run. Returns what is missing if it times out. */
  readonly awaitReverted: (
    run: RunState,
    node: Node,
    part: PatchPart,
  ) => Promise<string | undefined>;
}

export const patchEffects: Readonly<Record<PatchPart["kind"], PatchEffects>> = {
  kubelet: { isDown: isKubeletDown, awaitReverted: awaitPreviousKubelet },
  "control-plane": { isDown: isControlPlaneDown, awaitReverted: awaitPreviousControlPlane },
};

async function isKubeletDown(run: RunState, node: Node, version: Version): Promise<boolean> {
  if (hasFailedOn(run, node.name, ["kubelet"])) return true;
  const target = { node: node.name, address: node.address, to: version };
  return (await unlessPortError(findKubeletProblem(run.ports, target))) !== undefined;
}

async function awaitPreviousKubelet(
  run: RunState,
  node: Node,
  part: PatchPart,
): Promise<string | undefined> {
  const problem = await awaitKubelet(run, { ...patchOf(node, part), to: part.from });
  if (problem?.isObserved === false) throw callFailedError(problem.reason);
  return problem?.reason ?? awaitStaticPods(run, node, part);
}

async function isControlPlaneDown(run: RunState, node: Node, version: Version): Promise<boolean> {
  if (hasFailedOn(run, node.name, controlPlaneNames)) return true;
  // The first observation of a resumed run already has the new version.
  if (node.components.some((pod) => pod.version === version && !pod.ready)) return true;
  return (await findBroken(run, version)).some((broken) => broken.node.name === node.name);
}

const steadyMs = 5_000;

function awaitPreviousControlPlane(
  run: RunState,
  node: Node,
  part: PatchPart,
): Promise<string | undefined> {
  return awaitComponents(run, node, {
    images: withApiServer(node, previousImages(part, node)),
    steadyMs,
  });
}
