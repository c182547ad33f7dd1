import type { Finding } from "../../model/plan";
import { counted, groupBy } from "../../model/text";
import { approximately } from "../../plan/lines/estimate";
import { assessNodes } from "../assess-nodes";
import { type Facts, isSingleNode } from "../facts";
import { surgingPods } from "../surge";

/** An assumption, for an image of some hundred megabytes. */
const msPerImage = 20_000;

/** The pulls for a node begin while the one before it is verified. */
const overlapMs = 40_000;

/** Less is within the error of the plan's own estimate. */
const minReportedMs = 120_000;

/** The time for the images that other nodes pull before each drain: those of the node's last ready replicas. */
export function imagePulls(facts: Facts): readonly Finding[] {
  if (isSingleNode(facts)) return [];
  const surging = groupBy(surgingPods(facts), ({ node }) => node);
  const counts = assessNodes(facts).map(({ node, outages }) => {
    const pods = [...[...outages.values()].flat(), ...(surging.get(node) ?? [])];
    return new Set(pods.flatMap(({ pullableImages = [] }) => pullableImages)).size;
  });
  const addedMs = counts
    .map((count) => Math.max(0, count * msPerImage - overlapMs))
    .reduce((sum, ms) => sum + Math.min(ms, facts.request.drain.timeoutMs), 0);
  if (addedMs < minReportedMs) return [];
  const images = counts.reduce((sum, count) => sum + count, 0);
  return [
    {
      code: "image-pulls",
      severity: "note",
      message: `The estimate includes ${approximately(addedMs)} to pull up to ${counted(images, "image")} before the drains.`,
      remedy: "A registry mirror shortens that.",
      addedMs,
    },
  ];
}
