import { existsSync, readdirSync, statSync } from "node:fs";
import { join, posix } from "node:path";

/** The modules that decide on safety. */
export const safetyModules: readonly string[] = [
  "cli/backup/recover/await-nodes.ts",
  "cli/backup/recover/choose-method.ts",
  "cli/backup/recover/clear-etcd.ts",
  "cli/backup/recover/debug-container.ts",
  "provider/disruption",
  "provider/gate",
  "provider/plan/defer-kubelets.ts",
  "provider/model/changes/hop-changes.ts",
  "provider/model/changes/kubernetes-images.ts",
  "provider/model/record",
  "provider/model/watches.ts",
  "provider/plan/recovery.ts",
  "provider/plan/previous-minor.ts",
  "provider/plan/way-back.ts",
  "provider/run/analysis/blame",
  "provider/run/analysis/signals/pod-regressions.ts",
  "provider/run/analysis/signals/pod-verdict.ts",
  "provider/run/cluster/drain/local-data.ts",
  "provider/run/cluster/network/probe-pods.ts",
  "provider/run/job/hop/change-state.ts",
  "provider/run/job/hop/changed-nodes.ts",
  "provider/run/job/owners/changes.ts",
  "provider/run/job/owners/regressions.ts",
  "provider/run/job/regressions.ts",
  "provider/run/upgrade/kubernetes/steady-control-plane.ts",
  "provider/run/upgrade/node/change-kubelet.ts",
  "provider/run/upgrade/node/undo-turn.ts",
  "provider/run/upgrade/steps/remaining-failures.ts",
  "provider/run/cluster/conditions",
  "provider/run/cluster/etcd/backup.ts",
  "provider/run/cluster/etcd/quorum.ts",
  "provider/run/job/owners/excuse.ts",
  "provider/run/job/owners/judge.ts",
  "provider/run/upgrade/manifests/rollout-status.ts",
  "provider/run/cluster/workloads/excused-losses.ts",
  "provider/run/cluster/workloads/excuses.ts",
  "provider/run/recovery/rollback",
  "provider/state",
  "provider/verify/pod-network.ts",
  "provider/verify/pod-paths.ts",
  "provider/workloads",
];

/** Paths of TypeScript files below the project's root. */
export interface Selection {
  readonly sources: readonly string[];
  readonly specs: readonly string[];
}

/**
 * The sources to mutate, and the specs to run against them. A path in `test/` adds specs. Any other path adds sources,
 * with their specs in `test/unit`.
 */
export function selectFiles(root: string, paths: readonly string[]): Selection {
  const normalized = paths.map((path) => posix.normalize(path));
  const missing = normalized.find((path) => !existsSync(join(root, path)));
  if (missing !== undefined)
    throw new Error(`${missing} does not exist. Give paths from the project's root.`);
  const isTest = (path: string): boolean => path.startsWith("test/");
  const named = normalized.filter((path) => !isTest(path));
  const modules = named.length > 0 ? named : safetyModules;
  const sources = modules.flatMap((path) => listFiles(root, path));
  const specs = [...modules.map((path) => findUnitSpecs(root, path)), ...normalized.filter(isTest)]
    .flatMap((path) => listFiles(root, path))
    .filter((path) => /(?<!\.slow)\.test\.ts$/.test(path));
  if (sources.length === 0 || specs.length === 0)
    throw new Error(
      `Found ${sources.length} sources and ${specs.length} specs. Name at least one of each; slow specs do not count.`,
    );
  return { sources: [...new Set(sources)], specs: [...new Set(specs)] };
}

/** A file's own spec if it has one, or else the directory that mirrors its location. */
function findUnitSpecs(root: string, path: string): string {
  const mirrored = `test/unit/${path}`;
  if (!path.endsWith(".ts")) return mirrored;
  const own = mirrored.replace(/\.ts$/, ".test.ts");
  return existsSync(join(root, own)) ? own : posix.dirname(mirrored);
}

function listFiles(root: string, path: string): readonly string[] {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) return found && path.endsWith(".ts") ? [path] : [];
  return readdirSync(join(root, path)).flatMap((name) => listFiles(root, posix.join(path, name)));
}
