import type { ErrorValues } from "../../../provider/errors/error-entry";
import type { ErrorCode } from "../../../provider/errors/catalogue";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { PartialFailure } from "../../../provider/lifecycle/engine/partial-failure";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { fieldsOf } from "../../../provider/model/fields";

/** What Pulumi stores about our resource between runs. */
export interface StackState {
  id: string | undefined;
  inputs: Properties;
  outputs: Properties;
  /** The last call failed halfway. The engine then calls the provider again, even without a diff (`initErrors`). */
  hasFailed: boolean;
}

/** Why a call was refused or failed. */
export interface Reason {
  /** An error code, or the code of a preflight finding. */
  readonly code: string;
  readonly values: ErrorValues;
  readonly text: string;
}

/** How a `pulumi up` ended. */
export type Outcome =
  /** The resource is as requested. `touched`: whether the provider was called for it. */
  | { readonly kind: "done"; readonly touched: boolean }
  /** Nothing was changed. */
  | { readonly kind: "refused"; readonly reasons: readonly Reason[] }
  /** It stopped halfway, and the state so far is stored. */
  | { readonly kind: "failed"; readonly reasons: readonly Reason[] };

export function newStack(): StackState {
  return { id: undefined, inputs: {}, outputs: {}, hasFailed: false };
}

/** `pulumi up`, with the engine's calls to the provider: check, then create, or diff and update. */
export async function up(
  lifecycle: Lifecycle,
  stack: StackState,
  news: Properties,
): Promise<Outcome> {
  const checked = wire(await lifecycle.check(stack.inputs, wire(news)));
  if (checked.failures.length > 0) {
    return { kind: "refused", reasons: checked.failures.map(({ reason }) => reasonIn(reason)) };
  }
  const { inputs } = checked;
  const { id } = stack;
  if (id === undefined) return store(stack, inputs, () => lifecycle.create(inputs));
  const { changes } = await lifecycle.diff(id, stack.outputs, inputs);
  if (!changes && !stack.hasFailed) {
    stack.inputs = inputs;
    return { kind: "done", touched: false };
  }
  return store(stack, inputs, async () => {
    const { outs } = await lifecycle.update(id, stack.outputs, inputs);
    return { id, outs };
  });
}

/** `pulumi preview`: the pending changes, or why there is no plan. */
export async function preview(
  lifecycle: Lifecycle,
  stack: StackState,
  news: Properties,
): Promise<readonly string[]> {
  const checked = wire(await lifecycle.check(stack.inputs, wire(news)));
  if (checked.failures.length > 0) return checked.failures.map(({ reason }) => reason);
  return checked.inputs["plan"] as readonly string[];
}

/** `pulumi refresh`. */
export async function refresh(lifecycle: Lifecycle, stack: StackState): Promise<void> {
  if (stack.id === undefined) return;
  const { props } = wire(await lifecycle.read(stack.id, stack.outputs));
  stack.outputs = props;
  stack.hasFailed = false;
}

/** `pulumi destroy`. */
export async function destroy(lifecycle: Lifecycle, stack: StackState): Promise<void> {
  if (stack.id === undefined) return;
  await lifecycle.delete(stack.id, stack.outputs);
  Object.assign(stack, newStack());
}

async function store(
  stack: StackState,
  inputs: Properties,
  call: () => Promise<{ readonly id: string; readonly outs: Properties }>,
): Promise<Outcome> {
  try {
    const { id, outs } = wire(await call());
    Object.assign(stack, { id, inputs, outputs: outs, hasFailed: false });
    return { kind: "done", touched: true };
  } catch (error) {
    if (error instanceof PartialFailure) {
      const { id, properties } = wire({ id: error.id, properties: error.properties });
      const hasRun = lastUnreachableIn(properties) === lastUnreachableIn(stack.outputs);
      // After a failed update, Pulumi keeps the old inputs (pulumi/pulumi#2011).
      if (stack.id === undefined) stack.inputs = inputs;
      Object.assign(stack, { id, outputs: properties, hasFailed: true });
      return { kind: hasRun ? "failed" : "refused", reasons: reasonsOf(error.cause) };
    }
    if (error instanceof UpgradeError) return { kind: "refused", reasons: reasonsOf(error) };
    throw error;
  }
}

/** An update that cannot reach the cluster stores only this. */
function lastUnreachableIn(outputs: Properties): unknown {
  return fieldsOf(outputs["versionHistory"])["lastUnreachable"];
}

/** A refused plan gives one reason for each refusal, and for each blocker of a plan that grew during the run. */
function reasonsOf(error: unknown): readonly Reason[] {
  if (!(error instanceof UpgradeError)) throw error;
  const { code, values, message: text } = error;
  if (code !== "PLAN_REFUSED") return [{ code, values, text }];
  // The failure of the previous run precedes the refusals, and is not one of them.
  const parts = String(values["list"]).split(/\n(?=\[[\w-]+\])/);
  const earlier = parts[0]?.startsWith("[") ? [] : parts.splice(0, 1);
  const changed = /^Changed so far: .*/m.exec(text) ?? [];
  return parts.map((line, index) => ({
    code: /^\[([\w-]+)\]/.exec(line)?.[1] ?? ("PLAN_REFUSED" satisfies ErrorCode),
    values: {},
    text: (index === 0 ? [...earlier, line, ...changed] : [line]).join("\n"),
  }));
}

export function reasonIn(text: string): Reason {
  return { code: /\(([A-Za-z_-]+)\)$/.exec(text)?.[1] ?? "INPUTS_WRONG", values: {}, text };
}

/** A copy through JSON, as between engine and provider. */
function wire<T>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}
