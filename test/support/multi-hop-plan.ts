import type { Hop } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import type { ClusterSnapshot } from "../../provider/model/snapshot";
import { makePlan } from "../../provider/plan/make-plan";
import { buildRequest } from "./request-builder";
import { fixedMatrix } from "./releases";

/** The upgrade from Talos 1.9.5 with Kubernetes 1.30.4 to here takes several hops of both, and etcd from 3.5 to 3.6. */
export const farRequest = { talosVersion: "1.13.0", kubernetesVersion: "1.36.1" } as const;

export const farStart = { talosVersion: "1.9.5", kubernetesVersion: "1.30.4" } as const;

/** The hops of that upgrade, according to the support matrix. */
export const farHops = [
  "Kubernetes 1.30.4 → 1.31.14",
  "Kubernetes 1.31.14 → 1.32.13",
  "Talos 1.9.5 → 1.10.9",
  "Kubernetes 1.32.13 → 1.33.13",
  "Talos 1.10.9 → 1.11.6",
  "Kubernetes 1.33.13 → 1.34.11",
  "Talos 1.11.6 → 1.12.11",
  "Kubernetes 1.34.11 → 1.35.9",
  "Talos 1.12.11 → 1.13.0",
  "Kubernetes 1.35.9 → 1.36.1",
] as const;

/** The hops that are planned for a cluster, allowed or not. */
export function hopsFor(snapshot: ClusterSnapshot, request: Partial<Request> = {}): readonly Hop[] {
  return makePlan(snapshot, buildRequest(request), { matrix: fixedMatrix }).plan.hops;
}
