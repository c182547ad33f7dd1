import { z } from "zod";
import { redact } from "../errors/redact";
import {
  impacts,
  type Regression,
  resultsWithChange,
  resultsWithoutChange,
  signalNames,
} from "../model/regression";
import { orAbsent, type ShapeOf, validItems } from "./lenient-schemas";

const maxLength = 6_144;
const maxNodes = 1_000;
/** Once the record is full. */
const fewNodes = 8;
const maxSymptomLength = 256;
const maxSteadyMs = 3_600_000;

const name = z.string().regex(/^[\w.-]{1,253}$/);

export const regressionsSchema = validItems(
  z.object({
    signal: z.enum(signalNames),
    subject: z.string().max(1_024),
    nodes: z.array(name).max(maxNodes),
    symptom: z.string().max(maxSymptomLength),
    impact: z.enum(impacts),
    evidence: z.object({
      withChange: z.enum(resultsWithChange),
      withoutChange: z.enum(resultsWithoutChange),
    }),
    steadyMs: orAbsent(z.number().min(0).max(maxSteadyMs)),
  } satisfies ShapeOf<Regression>),
);

/** Without what only the current run knows, and without secrets. */
export function storableRegression(regression: Regression): Regression {
  const { signal, subject, nodes, impact, evidence, steadyMs } = regression;
  const symptom = redact(regression.symptom).slice(0, maxSymptomLength);
  return { signal, subject, nodes: nodes.slice(0, maxNodes), symptom, impact, evidence, steadyMs };
}

/** The regressions that fit into a full run record. Those with the least evidence are dropped first. */
export function fitRegressions(regressions: readonly Regression[]): readonly Regression[] {
  let length = 0;
  return regressions
    .toSorted((left, right) => weightOf(right) - weightOf(left))
    .map((each) => ({ ...each, nodes: each.nodes.slice(0, fewNodes) }))
    .filter((each) => {
      length += JSON.stringify(each).length;
      return length <= maxLength;
    });
}

function weightOf({ evidence: { withChange, withoutChange } }: Regression): number {
  return resultsWithChange.indexOf(withChange) + Number(withoutChange === "works");
}
