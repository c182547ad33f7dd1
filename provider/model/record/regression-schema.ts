import { z } from "zod";
import {
  impacts,
  type Regression,
  resultsWithChange,
  resultsWithoutChange,
  signalNames,
  type UnsteadyTemplate,
} from "../regression";
import {
  optionalFlag,
  orAbsent,
  type ShapeOf,
  template,
  validItems,
  word,
} from "./lenient-schemas";

export const maxRegressionNodes = 1_000;
export const maxSymptomLength = 256;
const maxSteadyMs = 3_600_000;

export const regressionsSchema: z.ZodType<Regression[]> = validItems(
  z.object({
    signal: z.enum(signalNames),
    subject: z.string().max(1_024),
    nodes: z.array(word).max(maxRegressionNodes),
    symptom: z.string().max(maxSymptomLength),
    impact: z.enum(impacts),
    evidence: z.object({
      withChange: z.enum(resultsWithChange),
      withoutChange: z.enum(resultsWithoutChange),
    }),
    steadyMs: orAbsent(z.number().min(0).max(maxSteadyMs)),
  } satisfies ShapeOf<Regression>),
);

export const unsteadyTemplatesSchema: z.ZodType<UnsteadyTemplate[]> = validItems(
  z.object({
    template,
    runMs: orAbsent(z.number()),
    hasCrashed: optionalFlag,
    wasBroken: optionalFlag,
    failsWithoutChange: optionalFlag,
    hasFailedLate: optionalFlag,
  } satisfies ShapeOf<UnsteadyTemplate>),
);
