import assert from "node:assert/strict";
import { attachChecker } from "../../../../simulator/invariants";
import type { Invariant, InvariantOptions } from "../../../../simulator/invariants/invariant";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import type { Violation, SimulatedCluster } from "../../../../simulator/cluster/types";
import { doDeed } from "../../../simulation/runner/actions";
import { type SmallSimulated, smallSimulated } from "../cluster/fixtures/small-world";

/** What one invariant says of what happens in `act`, its end included. */
export async function judge(
  sim: SimulatedCluster,
  invariant: Invariant,
  act: () => unknown,
  options: InvariantOptions = {},
): Promise<readonly Violation[]> {
  const checker = attachChecker(sim, [invariant], options);
  await act();
  return checker.finish();
}

/** A human locks a node for a long job. The returned function takes the lock off. */
export function lock({ sim }: Pick<SmallSimulated, "sim">, node: string): () => void {
  const noHands = { startAnother: () => undefined, interrupt: () => undefined };
  return doDeed(sim, { kind: "lock", node, reason: "a long job" }, noHands);
}

/** One thing that happens, and what an invariant says of it. */
interface Judged {
  /** Default: the usual small world. */
  readonly sim?: CreateClusterOptions;
  /** What was so before the referee began to watch. */
  readonly before?: (at: SmallSimulated) => unknown;
  readonly act: (at: SmallSimulated) => unknown;
  readonly options?: InvariantOptions;
  /** What each violation says; default: there is none. */
  readonly found?: readonly RegExp[];
}

/** Describes an invariant by cases, each in a world of its own. */
export function describeInvariant(
  invariant: Invariant,
  cases: Readonly<Record<string, Judged>>,
): void {
  describe(invariant.name, () => {
    for (const [name, { sim, before, act, options, found = [] }] of Object.entries(cases))
      it(name, async () => {
        const at = smallSimulated(sim);
        await before?.(at);
        const violations = await judge(at.sim, invariant, () => act(at), options);
        const details = violations.map(({ detail }) => detail);
        assert.equal(details.length, found.length, details.join("\n"));
        for (const [index, pattern] of found.entries()) assert.match(details[index] ?? "", pattern);
      });
  });
}
