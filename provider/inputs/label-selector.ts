import { z } from "zod";
import { isFields } from "../model/fields";
import {
  isLabelKey,
  isLabelValue,
  type LabelSelector,
  parseLabelSelector,
} from "../model/kubernetes-objects";
import { text } from "./fields";

export const selectorForms =
  'write "tier=critical", a map of valid labels, or matchLabels and matchExpressions';

const labels = z.record(z.string(), z.string());

const labelSelector = z.union(
  [
    text.transform((value, context): LabelSelector => {
      const parsed = parseLabelSelector(value);
      if (parsed.kind === "selector") return parsed.selector;
      context.addIssue(`is not a label selector: ${parsed.validationErrors.join("; ")}`);
      return z.NEVER;
    }),
    z
      .strictObject({
        matchLabels: labels.optional(),
        matchExpressions: z
          .array(
            z.strictObject({
              key: text,
              operator: z.enum(["In", "NotIn", "Exists", "DoesNotExist"]),
              values: z.array(z.string()).optional(),
            }),
          )
          .optional(),
      })
      .transform((selector) => selector as LabelSelector),
  ],
  { error: `is not a label selector: ${selectorForms}` },
);

/** A map of labels, as in a pod's `nodeSelector`, is short for `matchLabels`. A key without a value has the value "". */
function expandLabels(value: unknown): unknown {
  if (!isFields(value)) return value;
  const entries = Object.entries(value).map(([key, label]) => [key, label ?? ""] as const);
  const isMap = entries.length > 0 && entries.every(([key, label]) => isLabel(key, label));
  return isMap ? { matchLabels: Object.fromEntries(entries) } : value;
}

/** A misspelled field of a LabelSelector must not pass for a label. */
function isLabel(key: string, value: unknown): boolean {
  if (/^match(?:Label|Expression)/i.test(key) || !isLabelKey(key)) return false;
  const isScalar =
    typeof value === "string" || typeof value === "number" || typeof value === "boolean";
  return isScalar && isLabelValue(String(value));
}

/** A label selector: in the syntax of `kubectl -l`, as a map of labels, or as a Kubernetes LabelSelector object. */
export const labelSelectorArgument = z.preprocess(expandLabels, labelSelector);

/** Reads words such as "yes" and "off" as booleans. As a selector, they would name a label and select nothing. */
function expandFlag(value: unknown): unknown {
  if (typeof value !== "string") return expandLabels(value);
  if (/^\s*(?:true|yes|on|all)\s*$/i.test(value)) return true;
  return /^\s*(?:false|no|off|none)\s*$/i.test(value) ? false : value;
}

const allOrNothing = z.boolean().transform((isAll): LabelSelector | false => (isAll ? {} : false));

/** `true` becomes the selector that matches everything. */
export const flagOrSelector = z.preprocess(
  expandFlag,
  z.union([allOrNothing, ...labelSelector.options], {
    error: `must be true, false or a label selector: ${selectorForms}`,
  }),
);

const policyForms = `must be "evict", "refuse" or a label selector: ${selectorForms}`;

/** As a selector, a misspelled "refuse" would name a label and protect nothing. */
function isUnknownWord(value: unknown): boolean {
  return typeof value === "string" && /^[\w\s]*$/.test(value) && !/^(?:evict|refuse)$/.test(value);
}

export const policyOrSelector = z.preprocess(
  (value) => (isUnknownWord(value) ? false : expandLabels(value)),
  z.union([z.enum(["evict", "refuse"]), ...labelSelector.options], { error: policyForms }),
);
