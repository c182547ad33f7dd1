import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import type { SimulatedCluster } from "../../../simulator/cluster/types";

/** The shape of `--with large`: its workers go in waves of up to three. */
export const largeShape = "3+12";

/** Healthy workloads for most of its workers. Without them, upgrading several at once could cause no outage. */
export function addBystanders(sim: SimulatedCluster): void {
  const workload = (kind: "Deployment" | "StatefulSet", name: string, replicas: number) =>
    workloadObject(kind, { namespace: "default", name, image: pauseImage, replicas });
  injectObjects(sim, [
    workload("StatefulSet", "bystander-database", 3),
    workload("StatefulSet", "bystander-cache", 1),
    workload("Deployment", "bystander-api", 2),
    workload("Deployment", "bystander-web", 2),
    workload("Deployment", "bystander-admin", 1),
    workload("Deployment", "bystander-wiki", 1),
  ]);
}
