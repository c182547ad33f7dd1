import { requireBackup, type RunState, type Step } from "../run-state";
import type { UpgradeNode } from "../../model/plan";
import { pendingNodes } from "../progress";
import { throwIfStopped } from "../stopping";
import { notPulled, pullImage } from "../node/pull-image";
import { listed } from "../../model/text";
import { schematicIn } from "../../model/images";
import { UpgradeError } from "../../errors/upgrade-error";

/** Not every node asks a registry or an image factory at the same moment. */
export const pullsAtOnce = 16;

export const prepareInstallerImages: Step = {
  name: "prepare-installer-images",
  title: "Work out the installer image of each node",
  repeats: "once",
  changesCluster: false,
  isDue: (run) => pendingImages(run).length > 0,
  precondition: requireBackup,
  deadlineMs: () => 0,
  action: tellImages,
  proof: requireKeptSchematics,
};

const mostNames = 10;

function tellImages(run: RunState): Promise<void> {
  const nodesOf = new Map<string, string[]>();
  for (const { node, image } of pendingImages(run))
    nodesOf.set(image, [...(nodesOf.get(image) ?? []), node]);
  for (const [image, nodes] of nodesOf)
    run.ports.reporter.info(`${listed(nodes, mostNames)}: will install ${image}`, "progress");
  return Promise.resolve();
}

/**
 * Each image holds the schematic that its node runs or was given, unless the user named another or allowed
 * any.
 */
function requireKeptSchematics(run: RunState): Promise<void> {
  const { installerImage, schematicId, allow } = run.request;
  const isChosen = installerImage !== undefined || schematicId !== undefined;
  if (isChosen || allow.includes("generic-image")) return Promise.resolve();
  for (const { node, image, owedSchematic } of pendingImages(run)) {
    const runs = run.snapshot.nodes.find(({ name }) => name === node)?.schematic?.id;
    const schematic = owedSchematic ?? runs;
    if (schematic === undefined || schematic === schematicIn(image)) continue;
    throw new UpgradeError("SCHEMATIC_NOT_KEPT", { values: { node, image, schematic } });
  }
  return Promise.resolve();
}

/**
 * Every node fetches its image before the first is drained, so that a missing one stops the hop while all
 * nodes run. Up to Talos 1.12 the upgrade fetches it once more, and the node removes this copy by itself
 * (v1.12.0 controllers/cri/image_gc.go).
 */
export const pullInstallerImages: Step = {
  name: "pull-installer-images",
  title: "Pull the installer images",
  repeats: "once",
  changesCluster: false,
  isDue: (run) => pendingImages(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.nodeMs,
  action: pullAll,
  // Each pull has been looked into.
  proof: () => Promise.resolve(),
};

function pendingImages(run: RunState): readonly UpgradeNode[] {
  return [
    ...pendingNodes(run, "upgrade-control-plane-node"),
    ...pendingNodes(run, "upgrade-worker"),
  ];
}

async function pullAll(run: RunState, deadlineMs: number): Promise<void> {
  const failures = new Map<UpgradeNode, string>();
  const broken = await runPool({
    items: pendingImages(run),
    limit: pullsAtOnce,
    work: async (change) => {
      throwIfStopped(run, `before ${change.node} got its image`);
      // What fails on one node fails on others; those that are under way come to their end.
      if (failures.size > 0) return;
      const outcome = await pullImage(run, change, deadlineMs);
      if (outcome !== undefined) failures.set(change, outcome);
    },
  });
  const [first] = broken;
  if (first !== undefined) throw first.error;
  if (failures.size === 0) return;
  // A pull that was ended by a request to stop has not failed.
  throwIfStopped(run, "before every node had its image");
  throw notPulled([...failures]);
}

interface PoolFailure<T> {
  readonly item: T;
  readonly error: unknown;
}

/**
 * Works on at most `limit` items at once. The first failure stops new starts; what is running is brought to its
 * end. Gives every failure, and never throws.
 */
export async function runPool<T>(pool: {
  readonly items: readonly T[];
  readonly limit: number;
  readonly work: (item: T) => Promise<void>;
}): Promise<readonly PoolFailure<T>[]> {
  const waiting = [...pool.items];
  const failures: PoolFailure<T>[] = [];
  const lane = async (): Promise<void> => {
    for (let item = waiting.shift(); item !== undefined; item = waiting.shift()) {
      try {
        await pool.work(item);
      } catch (error) {
        failures.push({ item, error });
      }
      if (failures.length > 0) return;
    }
  };
  await Promise.all(Array.from({ length: Math.max(1, pool.limit) }, lane));
  return failures;
}
