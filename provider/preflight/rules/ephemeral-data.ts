import { knownAddOns } from "../../add-ons/catalogue";
import { ephemeralDataDirectories, hasProtectedData } from "../../disruption/local-data";
import type { Finding } from "../../model/plan";
import { listed } from "../../model/text";
import { workloadName } from "../../workloads/workload";
import type { PodFacts } from "../../workloads/pod";
import { workloadObjects } from "../affected-workloads";
import { assessNodes } from "../assess-nodes";
import type { Facts } from "../facts";

const maxListed = 20;

/** Data that an eviction deletes. Further replicas do not help, since each loses its own in turn. */
export function ephemeralData(facts: Facts): readonly Finding[] {
  const addOns = knownAddOns(facts.request);
  const pods = assessNodes(facts)
    .flatMap(({ evicted }) => evicted)
    .filter((pod) => !pod.terminating && !hasProtectedData(pod, facts.request.drain))
    .filter((pod) => ephemeralDataDirectories(addOns, pod).length > 0);
  if (pods.length === 0) return [];
  const pathsOf = (pod: PodFacts): string => ephemeralDataDirectories(addOns, pod).join(", ");
  const losses = pods.map((pod) => `${workloadName(pod)} (${pathsOf(pod)})`);
  return [
    {
      code: "data-in-emptydir",
      severity: "warning",
      message: `The upgrade deletes the emptyDir data of ${listed([...new Set(losses)].toSorted(), maxListed)}.`,
      remedy:
        "If you need the data, move it to a persistent volume. To refuse upgrades until then, set drain.localData to a label selector for these pods.",
      objects: workloadObjects(pods, (pod) => ({ reason: `it loses ${pathsOf(pod)}` })),
    },
  ];
}
