import { knownAddOns } from "../../add-ons/catalogue";
import { ephemeralDataDirectories, hasProtectedData } from "../../disruption/local-data";
import type { Finding } from "../../model/plan";
import { listed } from "../../model/text";
import { workloadName } from "../../workloads/workload";
import { assessNodes } from "../assess-nodes";
import type { Facts } from "../facts";

const maxListed = 20;

/** Data that an eviction deletes. Further replicas do not help, since each loses its own in turn. */
export function ephemeralData(facts: Facts): readonly Finding[] {
  const addOns = knownAddOns(facts.request);
  const losses = assessNodes(facts)
    .flatMap(({ evicted }) => evicted)
    .filter((pod) => !pod.terminating && !hasProtectedData(pod, facts.request.drain))
    .flatMap((pod) =>
      ephemeralDataDirectories(addOns, pod).map((path) => `${workloadName(pod)} (${path})`),
    );
  if (losses.length === 0) return [];
  return [
    {
      code: "data-in-emptydir",
      severity: "warning",
      message: `The upgrade deletes the data that these workloads keep in emptyDir volumes: ${listed([...new Set(losses)].toSorted(), maxListed)}.`,
      remedy:
        "If you need the data, move it to a persistent volume. To refuse upgrades until then, set drain.localData to a label selector for these pods.",
    },
  ];
}
