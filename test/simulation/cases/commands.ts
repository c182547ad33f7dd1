import assert from "node:assert/strict";
import { planAsMarkdown } from "../../../cli/plan/plan-markdown";
import { readView } from "../../../cli/plan/read-view";
import { describeStatus, readStatus } from "../../../cli/status";
import { parseRequest } from "../../../provider/inputs/parse-request";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { paceOf } from "../../../provider/plan/lines/estimate";
import { startProcess } from "../runner/engine-process";
import { destroy } from "../runner/pulumi";
import { settings, type Stack } from "./existing-stack";

function openCommand({ sim, files }: Stack, given: Properties) {
  const { dependencies } = startProcess({ sim, files, name: "cli", onLine: () => undefined });
  const parsed = parseRequest(
    { ...settings, ...given, talosconfig: "none" },
    dependencies.inputContext(),
  );
  assert.ok(parsed.kind === "request");
  return { dependencies, request: parsed.request };
}

/** What `status` prints. */
export async function printStatus(stack: Stack, given: Properties): Promise<string> {
  const { dependencies, request } = openCommand(stack, given);
  const status = await stack.settle(readStatus(request, true, dependencies));
  return describeStatus(status, dependencies.clock.now());
}

/** What `plan --markdown` prints. */
export async function printPullRequest(stack: Stack, given: Properties): Promise<string> {
  const { dependencies, request } = openCommand(stack, given);
  const { view, preview } = await stack.settle(
    readView(request, { checksBackup: false }, dependencies),
  );
  const { snapshot } = preview;
  const pace = paceOf({ snapshot, request });
  return planAsMarkdown(view, {
    stack: undefined,
    target: undefined,
    nodes: snapshot.nodes,
    pace,
    advisories: [],
  });
}

/** What `pulumi destroy` logs. */
export async function printDestroy(stack: Stack): Promise<string> {
  stack.lines.length = 0;
  await stack.settle(destroy(stack.start(), stack.state));
  return stack.lines.join("\n");
}
