import { z } from "zod";
import { compileExpression } from "../health-checks/expression";
import type { HealthCheck } from "../model/request";
import { command, headers, httpUrl, timeout } from "./external-fields";
import { flag, text } from "./fields";
import { guardsByDefault } from "./guarded-kinds";
import { labelSelectorArgument } from "./label-selector";

/** The same default as tuppr, so that its health checks work here unchanged. */
const defaultCheckTimeoutMs = 600_000;

export const expression = text.superRefine((value, context) => {
  const compiled = compileExpression(value);
  if (compiled.kind === "invalid") context.addIssue(`${compiled.reason}`);
});

const limit = z.number({ error: "must be a number" });

const prometheus = z.strictObject(
  {
    url: httpUrl,
    headers: headers.optional(),
    query: text,
    expect: z.union(
      [
        z.literal("empty").transform(() => ({ kind: "empty" }) as const),
        z
          .strictObject({ below: limit })
          .transform(({ below }) => ({ kind: "below", limit: below }) as const),
        z
          .strictObject({ above: limit })
          .transform(({ above }) => ({ kind: "above", limit: above }) as const),
      ],
      { error: 'must be "empty", { below: <number> } or { above: <number> }' },
    ),
  },
  { error: "must be an object with url, query and expect" },
);

export const healthCheck = z.strictObject(
  {
    apiVersion: text.optional(),
    kind: text.optional(),
    name: text.optional(),
    namespace: text.optional(),
    labelSelector: labelSelectorArgument.optional(),
    expr: expression.optional(),
    prometheus: prometheus.optional(),
    command: command.optional(),
    timeout: timeout.optional(),
    description: text.optional(),
    skipAfterPreHooks: flag.optional(),
    guardOnly: flag.optional(),
  },
  { error: "must be an object" },
);

/** User-defined health checks. Each has exactly one type. */
export const healthChecks = z.array(healthCheck.transform(toHealthCheck), {
  error: "must be a list of health checks",
});

type GivenCheck = z.output<typeof healthCheck>;

/** Any of these fields makes a check one of Kubernetes objects. */
const objectFields = ["apiVersion", "kind", "name", "namespace", "labelSelector", "expr"] as const;
const requiredObjectFields = ["apiVersion", "kind", "expr"] as const;

function toHealthCheck(given: GivenCheck, context: z.core.$RefinementCtx): HealthCheck {
  if (countTypes(given) !== 1) {
    context.addIssue("must have one of these: apiVersion, kind and expr; prometheus; command");
    return z.NEVER;
  }
  if (given.prometheus !== undefined)
    return { kind: "prometheus", ...given.prometheus, ...commonSettings(given) };
  if (given.command !== undefined)
    return { kind: "command", command: given.command, ...commonSettings(given) };
  return toObjectCheck(given, context);
}

function countTypes(given: GivenCheck): number {
  const isObjectCheck = objectFields.some((field) => given[field] !== undefined);
  const types = [isObjectCheck, given.prometheus !== undefined, given.command !== undefined];
  return types.filter(Boolean).length;
}

function toObjectCheck(given: GivenCheck, context: z.core.$RefinementCtx): HealthCheck {
  const { apiVersion, kind, name, namespace, labelSelector, expr } = given;
  if (apiVersion === undefined || kind === undefined || expr === undefined) {
    const missing = requiredObjectFields.filter((field) => given[field] === undefined);
    context.addIssue(`is missing ${missing.join(" and ")}`);
    return z.NEVER;
  }
  if (name !== undefined && labelSelector !== undefined) {
    context.addIssue("has a name and a labelSelector: keep one of them");
    return z.NEVER;
  }
  return {
    kind: "object",
    apiVersion,
    objectKind: kind,
    name,
    namespace,
    labels: labelSelector,
    expression: expr,
    ...commonSettings(given),
  };
}

function commonSettings(given: GivenCheck) {
  const guardOnly = given.guardOnly ?? guardsByDefault(given.apiVersion, given.kind);
  return {
    description: given.description,
    timeoutMs: given.timeout ?? defaultCheckTimeoutMs,
    skipAfterHooks: given.skipAfterPreHooks ?? false,
    ...(guardOnly && { guardOnly }),
  };
}
