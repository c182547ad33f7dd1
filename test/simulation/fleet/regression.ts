import { armFault } from "../../../simulator/cluster/faults";
import { requestReconcile } from "../../../simulator/cluster/internals";
import { takeDown, takeWorkerDown } from "./machines";
import type { Tenure } from "./oracle/truth";
import { beginPeriod, type Ring } from "./ring";
import { isAffected, type Regression, type RingName } from "./scenario";

/** A regression in its cluster. */
export interface ActiveRegression {
  /** Whether it has shown yet. */
  readonly hasShown: () => boolean;
  /** The nodes that run the version. */
  readonly nodes: () => readonly string[];
  /** Removes the cause, whatever the nodes run. */
  readonly repair: () => void;
}

/** Shows the symptom from its onset on, for as long as nodes run the version. */
export function startRegression(
  rings: Readonly<Record<RingName, Ring>>,
  regression: Regression,
): ActiveRegression {
  const { component, symptom, onset, delayMs } = regression;
  const ring = rings[regression.ring];
  const { sim, clock } = ring.fixture;
  const lastNode = [...sim.nodes.keys()].at(-1) ?? "";
  const running = (): readonly Tenure[] =>
    ring.truth.tenures.filter((each) => each.component === component && each.until === Infinity);
  const affected = (): readonly Tenure[] =>
    running().filter(
      ({ version, role }) => isAffected(regression, version) && (regression.role ?? role) === role,
    );
  const isInstalling = (): boolean =>
    isAffected(
      regression,
      ring.truth.changes.findLast((each) => each.node === lastNode && each.component === component)
        ?.to ?? "",
    );
  const hasBegun = {
    "first-node": () => affected().length > 0,
    "first-worker": () => affected().some(({ role }) => role === "worker"),
    "all-nodes": () => affected().length === running().length,
    "production-changes": () => rings.production.truth.changes.length > 0,
  }[onset];
  const isPresent = (): boolean => {
    if (symptom === "fallback") return isInstalling();
    return affected().some(({ node }) => symptom !== "not-ready" || node === lastNode);
  };
  let stage: "dormant" | "due" | "shown" | "repaired" = "dormant";
  let hide: (() => void) | undefined;
  const update = (): void => {
    if (stage === "repaired" && hide === undefined) return;
    if (stage === "dormant" && symptom === "fallback" && isInstalling()) stage = "shown";
    if (stage === "dormant" && symptom !== "fallback" && hasBegun()) {
      stage = "due";
      clock.after(delayMs, () => {
        if (stage === "due") stage = "shown";
        update();
      });
    }
    if (stage === "shown" && isPresent()) {
      // Showing it notifies this listener again.
      if (hide !== undefined) return;
      hide = () => undefined;
      hide = show(ring, symptom, { lastNode, version: affected()[0]?.version ?? "" });
    } else {
      const undo = hide;
      hide = undefined;
      undo?.();
    }
  };
  for (const { fixture } of Object.values(rings))
    fixture.sim.listeners.add(({ kind }) => {
      if (kind === "node" || kind === "log") update();
    });
  return {
    hasShown: () => stage === "shown",
    nodes: () => [...new Set(affected().map(({ node }) => node))],
    repair: () => {
      stage = "repaired";
      update();
    },
  };
}

/** Returns the function that ends the symptom. */
function show(
  ring: Ring,
  symptom: Regression["symptom"],
  { lastNode: node, version }: { readonly lastNode: string; readonly version: string },
): () => void {
  if (symptom === "none") return () => undefined;
  const { sim } = ring.fixture;
  const undos = [beginPeriod(ring, symptom, true)];
  if (symptom === "fallback") undos.push(armFault(sim, { kind: "boot-fallback", node }));
  if (symptom === "not-ready") undos.push(armFault(sim, { kind: "kubelet-not-ready", node }));
  if (symptom === "node-down") undos.push(takeWorkerDown(ring));
  if (symptom === "cluster-down") undos.push(takeDown(sim, [...sim.nodes.keys()]));
  if (symptom === "pods") {
    const defect = { kind: "plugin-crashes", talosVersion: version } as const;
    sim.defects.add(defect);
    requestReconcile(sim);
    undos.push(() => {
      sim.defects.delete(defect);
      requestReconcile(sim);
    });
  }
  return () => {
    for (const undo of undos) undo();
  };
}
