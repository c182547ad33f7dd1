import { createHash } from "node:crypto";
import { z } from "zod";
import {
  type Activation,
  type ConfigurationRollout,
  findAbandoned,
  shortDigest,
  stagedDigests,
} from "../model/configuration-rollout";
import { flag, validItems } from "../model/record/lenient-schemas";
import type { NodesOf } from "../model/snapshot";

const maxActivations = 16;
const maxDigests = 1_000;
const maxFieldsLength = 200;
/** A third of the run record, and enough for the largest single rollout. */
const maxLength = 22_000;

const digest = z.string().regex(/^[0-9a-f]{8}$/);

const activationSchema = z.object({
  node: z.string().max(253),
  bootId: z.string().max(64),
  digest,
  fields: z.string().max(maxFieldsLength),
  isVerified: flag,
});

export const rolloutsSchema = validItems(
  z.object({ id: digest, activations: validItems(activationSchema), staged: validItems(digest) }),
);

type Rollouts = readonly ConfigurationRollout[];

/** What a run does with staged configurations. */
export type RolloutEvent =
  | { readonly kind: "activating"; readonly activation: Activation; readonly snapshot: NodesOf }
  | { readonly kind: "activation-verified"; readonly node: string };

/** The rollouts after an event of this run, oldest first. */
export function nextRollouts(rollouts: Rollouts, event: RolloutEvent, runId: string): Rollouts {
  const id = rolloutId(runId);
  const own = rollouts.find((rollout) => rollout.id === id);
  const earlier = rollouts.filter((rollout) => rollout !== own);
  if (event.kind === "activating") {
    const unverified = own?.activations.filter(({ isVerified }) => !isVerified) ?? [];
    const activations = [...unverified, event.activation];
    return [
      ...keepAbandoned(earlier, event.snapshot),
      { id, activations, staged: stagedDigests(event.snapshot) },
    ];
  }
  if (own === undefined) return rollouts;
  const activations = own.activations.map((each) =>
    each.node === event.node ? { ...each, isVerified: true } : each,
  );
  return [...earlier, { ...own, activations }];
}

/** A soak or a health check can fail after a node was verified. `staged` is what is staged at the failure. */
export function rolloutsAfterFailure(
  rollouts: Rollouts,
  staged: readonly string[],
  runId: string,
): Rollouts {
  return rollouts.map((rollout) => {
    const activations = rollout.activations.map((each) => ({ ...each, isVerified: false }));
    // What was staged after an earlier run's failure may be the correction.
    if (rollout.id !== rolloutId(runId)) return { ...rollout, activations };
    return { ...rollout, activations, staged: [...new Set([...rollout.staged, ...staged])] };
  });
}

/**
 * The rollouts that hold configurations back, also while no node has one staged: its owner may stage it again. Call
 * once the cluster has passed its checks.
 */
export function keepAbandoned(rollouts: Rollouts, snapshot: NodesOf): Rollouts {
  return rollouts.filter((rollout) => findAbandoned(rollout, snapshot) !== undefined);
}

/** Drops the oldest rollouts until the rest fit into the run record. Undefined if there are none. */
export function fitRollouts(rollouts: Rollouts = []): Rollouts | undefined {
  const fitted = rollouts.map(({ id, activations, staged }) => ({
    id,
    activations: activations
      .slice(0, maxActivations)
      .map((each) => ({ ...each, fields: each.fields.slice(0, maxFieldsLength) })),
    staged: staged.slice(0, maxDigests),
  }));
  while (JSON.stringify(fitted).length > maxLength) fitted.shift();
  return fitted.length === 0 ? undefined : fitted;
}

function rolloutId(runId: string): string {
  return shortDigest(createHash("sha256").update(runId).digest("hex"));
}
