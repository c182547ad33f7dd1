import assert from "node:assert/strict";
import { attachChecker } from "../../../../simulator/invariants";
import type { Invariant, InvariantOptions } from "../../../../simulator/invariants/invariant";
import type { CreateClusterOptions } from "../../../../simulator/cluster/create-cluster";
import type { Violation, SimulatedCluster } from "../../../../simulator/cluster/types";
import { performAction } from "../../../simulation/runner/actions";
import { type SmallCluster, smallCluster } from "../cluster/fixtures/small-cluster";

/** The violations of one invariant during `act`, including its final check. */
export async function violationsOf(
  sim: SimulatedCluster,
  invariant: Invariant,
  act: () => unknown,
  options: InvariantOptions = {},
): Promise<readonly Violation[]> {
  const checker = attachChecker(sim, [invariant], options);
  await act();
  return checker.finish();
}

/** Locks a node as an operator would. Returns a function that unlocks it. */
export function lock({ sim }: Pick<SmallCluster, "sim">, node: string): () => void {
  const noHands = { startAnother: () => undefined, interrupt: () => undefined };
  return performAction(sim, { kind: "lock", node, reason: "a long job" }, noHands);
}

/** One test case of an invariant. */
interface Judged {
  /** Defaults to the standard small cluster. */
  readonly sim?: CreateClusterOptions;
  /** Sets up the state before the checker starts. */
  readonly before?: (at: SmallCluster) => unknown;
  readonly act: (at: SmallCluster) => unknown;
  readonly options?: InvariantOptions;
  /** The expected violations. None by default. */
  readonly found?: readonly RegExp[];
}

/** Defines the tests of an invariant. Each case gets its own cluster. */
export function describeInvariant(
  invariant: Invariant,
  cases: Readonly<Record<string, Judged>>,
): void {
  describe(invariant.name, () => {
    for (const [name, { sim, before, act, options, found = [] }] of Object.entries(cases))
      it(name, async () => {
        const at = smallCluster(sim);
        await before?.(at);
        const violations = await violationsOf(at.sim, invariant, () => act(at), options);
        const details = violations.map(({ detail }) => detail);
        assert.equal(details.length, found.length, details.join("\n"));
        for (const [index, pattern] of found.entries()) assert.match(details[index] ?? "", pattern);
      });
  });
}
