import { z } from "zod";
import { rolloutKinds, type WorkloadRollout } from "../model/unresolved";
import { orAbsent, validItems } from "./lenient-schemas";

const maxLength = 5_120;

/** These become part of a printed command. */
const name = z.string().regex(/^\w[\w.-]{0,252}$/);

const workload = z.object({ kind: z.enum(rolloutKinds), namespace: name, name });
const revision = z.object({ digest: name, images: validItems(z.string().max(512)) });

export const workloadRolloutsSchema = validItems(
  workload.extend({
    isOfTalos: z.boolean(),
    shipped: orAbsent(name),
    before: orAbsent(revision),
    after: orAbsent(revision),
    unavailable: z.int().min(0),
    isSuspect: orAbsent(z.literal(true)),
  }),
);

export const heldTemplatesSchema = validItems(workload.extend({ shipped: name }));

/** The rollouts that fit into the run record. Those that can be undone, have failed or have begun are dropped last. */
export function fitRollouts(rollouts: readonly WorkloadRollout[]): readonly WorkloadRollout[] {
  let length = 0;
  return rollouts
    .toSorted((left, right) => rankOf(left) - rankOf(right))
    .filter((rollout) => {
      length += JSON.stringify(rollout).length;
      return length <= maxLength;
    });
}

function rankOf({ isOfTalos, isSuspect, after }: WorkloadRollout): number {
  return [isOfTalos, isSuspect === true, after !== undefined, true].indexOf(true);
}
