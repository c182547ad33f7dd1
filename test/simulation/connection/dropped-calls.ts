import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { smallShapes, stackWithApplications } from "../bad-changes/applications";
import { templateSettings } from "../reference-clusters/untidy/run-untidy";
import type { JobResult } from "../simulated-stack";
import { imposeCondition } from "./conditions";

/** One job that upgrades a healthy cluster to healthy releases of both versions, while 2 % of all calls fail. */
export async function upgradeWithDroppedCalls(
  seed: number,
  log?: (line: string) => void,
): Promise<JobResult> {
  const all = smallShapes;
  const shape = all[seededRandom(Math.imul(seed, 0x9e3779b1) >>> 0).integer(all.length)] ?? "3+0";
  const request = { ...templateSettings, talosVersion: "1.13.4", kubernetesVersion: "1.35.5" };
  const stack = await stackWithApplications(shape, request, seed, {
    onLine: ({ at, text }) => log?.(`${Math.round(at / 1_000)}s ${text}`),
  });
  stack.add("Deployment", "app", 3);
  stack.addPdb();
  imposeCondition(stack.sim, "2 % of all calls fail", seed);
  return stack.nextJob();
}
