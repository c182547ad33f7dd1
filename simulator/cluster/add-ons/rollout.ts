import { internalsOf } from "../internals";
import type { SimulatedCluster } from "../types";
import { installObjects, withBehavior } from "./install-objects";
import { pdbObject, workloadObject } from "./stateful-operators";

export interface RolloutOptions {
  /** 3 by default. With 4 or more, a stuck rollout permanently exhausts the default PDB. */
  readonly replicas?: number;
  /** How long each pod of the new version takes to become Ready. 90 by default. */
  readonly readySeconds?: number;
  /** How long each pod takes to shut down. 10 by default. */
  readonly terminationSeconds?: number;
  /** The new version never becomes Ready. */
  readonly isStuck?: boolean;
  /** `{ maxUnavailable: 1 }` by default. */
  readonly pdb?:
    { readonly minAvailable: number | string } | { readonly maxUnavailable: number | string };
}

/** Installs the Deployment `shop/checkout` with a PDB, and starts a rollout with the default strategy. */
export function installRollout(sim: SimulatedCluster, options: RolloutOptions = {}): void {
  const { replicas = 3, readySeconds = 90, terminationSeconds = 10, isStuck = false } = options;
  const { pdb = { maxUnavailable: 1 } } = options;
  const named = { namespace: "shop", name: "checkout" };
  const version = (tag: number, initialDelaySeconds: number) => {
    const image = `registry.example.org/checkout:${String(tag)}`;
    const containers = [{ name: named.name, image, readinessProbe: { initialDelaySeconds } }];
    return workloadObject("Deployment", { ...named, image, replicas, pod: { containers } });
  };
  installObjects(sim, [
    withBehavior(version(1, 0), { terminationSeconds }),
    pdbObject(named, { ...pdb, selector: { matchLabels: { app: named.name } } }),
  ]);
  const { store, reconcile } = internalsOf(sim);
  store.write(
    withBehavior(version(2, readySeconds), { terminationSeconds, isNeverReady: isStuck }),
  );
  reconcile();
}
