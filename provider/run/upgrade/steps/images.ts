import { requireBackup, type RunState, type Step } from "../../job/run-state";
import { disables } from "../../../model/node";
import { isRebootOnly, type Plan, type UpgradeNode } from "../../../model/plan";
import type { ClusterSnapshot } from "../../../model/snapshot";
import type { Version } from "../../../model/version";
import { pendingNodes } from "../../job/progress";
import { type ImagePull, pullAll } from "../../cluster/images/pull-image";
import { listed } from "../../../model/text";
import { imageSources, schematicIn } from "../../../model/images";
import { UpgradeError } from "../../../errors/upgrade-error";
import { desiredSystem, isImageChosen } from "../../../model/desired-system";
import { imageAt } from "../../../model/changes/kubernetes-images";
import { requireEtcdImage } from "../../cluster/images/etcd-image";
import { finishAll } from "../../../ports/waiting";

/** A registry may admit only the nodes. A missing image must not stop the run after an earlier hop. */
export const pullUncheckedImages: Step = {
  name: "pull-unchecked-images",
  title: "Pull the images that this machine could not check",
  isDue: (run) => uncheckedPulls(run).length > 0,
  action: (run) => pullAll(run, uncheckedPulls(run)),
};

function uncheckedPulls({ planned, snapshot, uncheckedImages = [] }: RunState): ImagePull[] {
  if (uncheckedImages.length === 0) return [];
  return listPulls(planned.plan, snapshot).filter(({ image }) => uncheckedImages.includes(image));
}

/**
 * Each image of the plan, with one node that needs it. Leaves out the installers of the first hop, which every node
 * pulls before the first drain.
 */
export function listPulls({ hops }: Plan, snapshot: ClusterSnapshot): readonly ImagePull[] {
  const pulls = hops.flatMap(({ changes }, index) =>
    changes.flatMap((change): readonly ImagePull[] => {
      if (change.kind === "upgrade-kubernetes") return kubernetesPulls(change.to, snapshot);
      return index === 0 || isRebootOnly(change) ? [] : [change];
    }),
  );
  return [...new Map(pulls.map((pull) => [pull.image, pull])).values()];
}

function kubernetesPulls(version: Version, snapshot: ClusterSnapshot): readonly ImagePull[] {
  return imageSources(snapshot.nodes).flatMap(({ component, nodes: [name] }) => {
    const node = snapshot.nodes.find((each) => each.name === name);
    if (node === undefined || disables(node, component)) return [];
    if (component === "kube-proxy" && snapshot.kubeProxy.length === 0) return [];
    const pull = {
      node: node.name,
      address: node.address,
      image: imageAt(node, component, version),
    };
    return component === "kubelet" ? pull : { ...pull, namespace: "cri" as const };
  });
}

export const prepareInstallerImages: Step = {
  name: "prepare-installer-images",
  title: "Resolve the installer images",
  isDue: (run) => pendingImages(run).length > 0,
  precondition: requireBackup,
  action: (run) => {
    reportImages(run);
    requireKeptSchematics(run);
    return Promise.resolve();
  },
};

const maxNames = 10;

function reportImages(run: RunState): void {
  const nodesOf = new Map<string, string[]>();
  for (const { node, image } of pendingImages(run))
    nodesOf.set(image, [...(nodesOf.get(image) ?? []), node]);
  for (const [image, nodes] of nodesOf)
    run.ports.reporter.info(`${listed(nodes, maxNames)}: will install ${image}`, "progress");
}

/** Each image must have its node's schematic, unless the user chose an image or schematic. */
function requireKeptSchematics(run: RunState): void {
  for (const { node, image, expectedSchematic } of pendingImages(run)) {
    const observed = run.snapshot.nodes.find(({ name }) => name === node);
    if (observed === undefined || isImageChosen(desiredSystem(observed, run.request))) continue;
    const schematic = expectedSchematic ?? observed.schematic?.id;
    if (schematic === undefined || schematic === schematicIn(image)) continue;
    throw new UpgradeError("SCHEMATIC_NOT_KEPT", { values: { node, image, schematic } });
  }
}

/**
 * Every node pulls its image before the first drain, so that a missing image stops the hop while all nodes are up. Up
 * to Talos 1.12 the upgrade pulls it again, and the node garbage-collects this copy (v1.12.0
 * controllers/cri/image_gc.go).
 */
export const pullInstallerImages: Step = {
  name: "pull-installer-images",
  title: "Pull the installer images",
  isDue: (run) => pendingImages(run).length > 0,
  precondition: requireBackup,
  action: pullInstallersAndEtcd,
};

async function pullInstallersAndEtcd(run: RunState): Promise<void> {
  await pullAll(run, pendingImages(run));
  await finishAll(pendingImages(run).map((change) => requireEtcdImage(run, change)));
}

function pendingImages(run: Pick<RunState, "planned" | "plannedHop">): readonly UpgradeNode[] {
  return [
    ...pendingNodes(run, "upgrade-control-plane-node"),
    ...pendingNodes(run, "upgrade-worker"),
  ].filter((change) => !isRebootOnly(change));
}
