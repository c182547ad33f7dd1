import { knownAddOns } from "../../add-ons/catalogue";
import {
  ephemeralDataDirectories,
  hasProtectedData,
  likelyDataDirectories,
} from "../../disruption/local-data";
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
  const evicted = assessNodes(facts)
    .flatMap((assessment) => assessment.evicted)
    .filter((pod) => !pod.terminating && !hasProtectedData(pod, facts.request.drain));
  const pathsOf = (pod: PodFacts): string => ephemeralDataDirectories(addOns, pod).join(", ");
  return [
    ...knownLosses(
      evicted.filter((pod) => pathsOf(pod) !== ""),
      pathsOf,
    ),
    ...likelyLosses(evicted.filter((pod) => pathsOf(pod) === "")),
  ];
}

const remedy =
  "If you need the data, move it to a persistent volume. To refuse upgrades until then, set drain.localData to a label selector for these pods.";

function knownLosses(
  pods: readonly PodFacts[],
  pathsOf: (pod: PodFacts) => string,
): readonly Finding[] {
  if (pods.length === 0) return [];
  const losses = pods.map((pod) => `${workloadName(pod)} (${pathsOf(pod)})`);
  return [
    {
      code: "data-in-emptydir",
      severity: "warning",
      message: `The upgrade deletes the emptyDir data of ${listed([...new Set(losses)].toSorted(), maxListed)}.`,
      summary: "The upgrade deletes data in emptyDir volumes.",
      remedy,
      shortRemedy: "If you need the data, move it to a persistent volume.",
      objects: workloadObjects(pods, (pod) => ({ reason: `it loses ${pathsOf(pod)}` })),
    },
  ];
}

/** Only a guess, so it is a row in the table of effects instead of a warning. */
function likelyLosses(evicted: readonly PodFacts[]): readonly Finding[] {
  const pods = evicted.filter((pod) => likelyDataDirectories(pod).length > 0);
  if (pods.length === 0) return [];
  return [
    {
      code: "emptydir-deleted",
      severity: "note",
      message: `The upgrade deletes emptyDir volumes that may hold data: ${listed([...new Set(pods.map(workloadName))].toSorted(), maxListed)}.`,
      remedy,
      objects: workloadObjects(pods, (pod) => ({
        effect: "loses-data",
        reason: `it loses the emptyDir at ${likelyDataDirectories(pod).join(", ")}`,
      })),
    },
  ];
}
