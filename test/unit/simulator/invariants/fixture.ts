import assert from "node:assert/strict";
import { appointReferee } from "../../../../simulator/invariants";
import type { Invariant, RefereeOptions } from "../../../../simulator/invariants/invariant";
import type { CreateWorldOptions } from "../../../../simulator/cluster/create-cluster";
import type { Violation, World } from "../../../../simulator/cluster/types";
import { doDeed } from "../../../simulation/runner/actions";
import { type SmallWorld, smallWorld } from "../cluster/fixtures/small-world";

/** What one invariant says of what happens in `act`, its end included. */
export async function judge(
  world: World,
  invariant: Invariant,
  act: () => unknown,
  options: RefereeOptions = {},
): Promise<readonly Violation[]> {
  const referee = appointReferee(world, [invariant], options);
  await act();
  return referee.finish();
}

/** A human locks a node for a long job. The returned function takes the lock off. */
export function lock({ world }: Pick<SmallWorld, "world">, node: string): () => void {
  const noHands = { startAnother: () => undefined, interrupt: () => undefined };
  return doDeed(world, { kind: "lock", node, reason: "a long job" }, noHands);
}

/** One thing that happens, and what an invariant says of it. */
interface Judged {
  /** Default: the usual small world. */
  readonly world?: CreateWorldOptions;
  /** What was so before the referee began to watch. */
  readonly before?: (at: SmallWorld) => unknown;
  readonly act: (at: SmallWorld) => unknown;
  readonly options?: RefereeOptions;
  /** What each violation says; default: there is none. */
  readonly found?: readonly RegExp[];
}

/** Describes an invariant by cases, each in a world of its own. */
export function describeInvariant(
  invariant: Invariant,
  cases: Readonly<Record<string, Judged>>,
): void {
  describe(invariant.name, () => {
    for (const [name, { world, before, act, options, found = [] }] of Object.entries(cases))
      it(name, async () => {
        const at = smallWorld(world);
        await before?.(at);
        const violations = await judge(at.world, invariant, () => act(at), options);
        const details = violations.map(({ detail }) => detail);
        assert.equal(details.length, found.length, details.join("\n"));
        for (const [index, pattern] of found.entries()) assert.match(details[index] ?? "", pattern);
      });
  });
}
