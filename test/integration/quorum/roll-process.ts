import { v1 } from "../../../provider/lifecycle";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { newStack, type Outcome, up } from "../../simulation/runner/pulumi";

/** Result and output of the run. */
export interface RollResult {
  readonly kind: Outcome["kind"];
  readonly text: string;
}

/** `pulumi up` of a new stack in its own process, so that nothing else slows it down. */
async function roll(request: Properties): Promise<RollResult> {
  const outcome = await up(v1, newStack(), request);
  const reasons = outcome.kind === "done" ? [] : outcome.reasons;
  return { kind: outcome.kind, text: reasons.map(({ text }) => text).join("\n") };
}

process.once("message", (request: Properties) => {
  roll(request)
    .catch((error: unknown): RollResult => ({ kind: "failed", text: String(error) }))
    .then((result) => process.send?.(result, () => process.exit()))
    .catch(() => process.exit(1));
});
// The parent process is gone, so the result is not needed.
process.once("disconnect", () => process.exit());
