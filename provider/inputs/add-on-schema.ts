import { z } from "zod";
import { text } from "./fields";
import { expression } from "./health-checks";
import type { AddOn } from "../model/add-on";
import { parseLabelSelector } from "../model/kubernetes-objects";
import { unlessThrown } from "../errors/unless-thrown";

const selector = text.superRefine((value, context) => {
  const parsed = parseLabelSelector(value);
  if (parsed.kind === "invalid")
    context.addIssue(`is not a label selector: ${parsed.validationErrors.join("; ")}`);
});

const pattern = text.refine(
  (value) => unlessThrown(() => new RegExp(value)) !== undefined,
  "is not a regular expression",
);

const flag = z.boolean({ error: "must be true or false" }).optional();

const directories = z.array(text.regex(/^\//, "must be an absolute path")).optional();

const podRule = z
  .strictObject({
    labels: selector.optional(),
    namespace: pattern.optional(),
    ownerKind: text.optional(),
    longLived: flag,
    perNode: flag,
    stopsEarly: flag,
    idle: flag,
    leavesOnEviction: flag,
    dataDirectories: directories,
    replicatedDirectories: directories,
    carries: z.enum(["kubernetes-api", "network"]).optional(),
  })
  .refine((rule) => (rule.labels ?? rule.ownerKind) !== undefined, "needs labels or ownerKind")
  .refine(
    (rule) => rule.longLived !== true || rule.ownerKind !== undefined,
    "needs ownerKind, because it sets longLived",
  );

const primaryRule = z.strictObject({
  labels: z.array(selector).min(1, "has no selector"),
  switchover: z.enum(["on-cordon", "if-configured", "never"]),
  needsAllReplicas: flag,
});

const pdbRule = z
  .strictObject({
    name: pattern.optional(),
    namespace: pattern.optional(),
    ownerKind: text.optional(),
    release: z.enum(["on-cordon", "on-drain", "after-recovery", "if-configured"]),
  })
  .refine((rule) => (rule.name ?? rule.ownerKind) !== undefined, "needs name or ownerKind");

export const resourceExpressions = [
  "safe",
  "busy",
  "verified",
  "stopped",
  "idle",
  "stopsOnEviction",
  "refusesEviction",
] as const;

const resourceRule = z
  .strictObject({
    apiVersions: z
      .array(
        text.regex(/^[a-z0-9.-]+\/\w+$/, 'must be a group and a version, such as "example.org/v1"'),
      )
      .min(1, "has no API version"),
    kind: text,
    safe: expression.optional(),
    toleratedAtStart: flag,
    busy: expression.optional(),
    verified: expression.optional(),
    stopped: expression.optional(),
    idle: expression.optional(),
    stopsOnEviction: expression.optional(),
    refusesEviction: expression.optional(),
  })
  .refine(
    (rule) => resourceExpressions.some((name) => rule[name] !== undefined),
    `needs one of ${resourceExpressions.join(", ")}`,
  );

const releases = z.strictObject({
  image: text,
  kubernetes: z.record(
    z.string().regex(/^(?:0|[1-9]\d{0,3})\.(?:0|[1-9]\d{0,3})$/),
    text.regex(/^1\.[1-9]\d? - 1\.[1-9]\d?$/, 'must be a range of minors, such as "1.30 - 1.35"'),
    { error: 'must map minors to ranges, such as { "1.19": "1.30 - 1.35" }' },
  ),
});

/** The format of the files in `data`, and of the entries of the argument `addOns`. */
export const addOnSchema: z.ZodType<AddOn> = z.strictObject(
  {
    name: text,
    sources: z.array(text).optional(),
    pods: z.array(podRule).min(1, "has no rule: add one or omit it").optional(),
    nameLabel: text.optional(),
    primary: primaryRule.optional(),
    pdbs: z.array(pdbRule).optional(),
    resources: z.array(resourceRule).optional(),
    releases: releases.optional(),
    ignoredGroups: z.array(text).optional(),
    csiDrivers: z.array(pattern).optional(),
    unchecked: z
      .strictObject({ reason: text, remedy: text.optional(), query: text.optional() })
      .optional(),
    advice: z
      .strictObject({
        blockedPdb: text.optional(),
        release: text.optional(),
        eviction: text.optional(),
        unready: text.optional(),
      })
      .optional(),
  },
  { error: "must be an object" },
);
