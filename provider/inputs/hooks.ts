import { z } from "zod";
import type { Hook } from "../model/request";
import { bodyValues, hasUnknownPlaceholder } from "../model/webhook-body";
import { command, headers, httpUrl, timeout } from "./external-fields";

const defaultHookTimeoutMs = 300_000;

const bodyTemplate = z
  .record(z.string(), z.unknown(), {
    error: 'must be an object, such as { content: "{{message}}" }',
  })
  .refine(
    (given) => !hasUnknownPlaceholder(given),
    `has an unknown placeholder: write "{{name}}" or "{{name:<maximum length>}}" with one of ${bodyValues.join(", ")}`,
  );

const hook = z.strictObject(
  {
    command: command.optional(),
    timeout: timeout.optional(),
    webhook: httpUrl.optional(),
    headers: headers.optional(),
    body: bodyTemplate.optional(),
  },
  { error: "must be an object with command or webhook" },
);

const hookList = z.array(hook.transform(toHook), { error: "must be a list of hooks" }).optional();

export const hooksArguments = z.strictObject(
  { beforeRun: hookList, beforeNode: hookList, afterNode: hookList, afterRun: hookList },
  { error: "must be an object" },
);

function toHook(given: z.output<typeof hook>, context: z.core.$RefinementCtx): Hook {
  const { command: argv, webhook: url, timeout: timeoutMs, ...http } = given;
  const isCommand = argv !== undefined && url === undefined;
  const isWebhook = url !== undefined && argv === undefined && timeoutMs === undefined;
  const hasHttpOptions = http.headers !== undefined || http.body !== undefined;
  if (isWebhook) return { kind: "webhook", url, ...http };
  if (url === undefined && hasHttpOptions) {
    context.addIssue("can have headers and body only with webhook");
    return z.NEVER;
  }
  if (isCommand)
    return { kind: "command", command: argv, timeoutMs: timeoutMs ?? defaultHookTimeoutMs };
  context.addIssue("must have either command, with an optional timeout, or webhook");
  return z.NEVER;
}
