import { z } from "zod";
import { redact } from "../errors/redact";
import {
  type Evidence,
  impacts,
  type Regression,
  resultsWithChange,
  resultsWithoutChange,
} from "../model/regression";
import { orAbsent, validItems } from "./lenient-schemas";
import type { LossSignal } from "../model/unresolved";

const maxLength = 6_144;
const maxNodes = 8;
const maxSymptomLength = 256;
const maxSteadyMs = 3_600_000;

const name = z.string().regex(/^[\w.-]{1,253}$/);

export const regressionsSchema = validItems(
  z.object({
    signal: name,
    subject: z.string().max(1_024),
    nodes: z.array(name).max(maxNodes),
    symptom: z.string().max(maxSymptomLength),
    impact: z.enum(impacts),
    evidence: z.object({
      withChange: z.enum(resultsWithChange),
      withoutChange: z.enum(resultsWithoutChange),
      worksElsewhere: orAbsent(z.boolean()),
    }),
    steadyMs: orAbsent(z.number().min(0).max(maxSteadyMs)),
  }),
);

/** The regressions that fit into the run record. Those with the least evidence are dropped first. */
export function fitRegressions(regressions: readonly Regression[]): readonly Regression[] {
  const fitted: Regression[] = [];
  let length = 0;
  for (const regression of regressions.toSorted((a, b) => weightOf(b) - weightOf(a))) {
    const { signal, subject, impact, evidence, steadyMs } = regression;
    const nodes = regression.nodes.slice(0, maxNodes);
    const symptom = redact(regression.symptom).slice(0, maxSymptomLength);
    const stored = { signal, subject, nodes, symptom, impact, evidence, steadyMs };
    length += JSON.stringify(stored).length;
    if (length > maxLength) break;
    fitted.push(stored);
  }
  return fitted;
}

function weightOf({ evidence: { withChange, withoutChange } }: Regression): number {
  return resultsWithChange.indexOf(withChange) + Number(withoutChange === "works");
}

/** What version 0.5.0 stored on a changed node. */
export interface LegacyVerdicts {
  readonly node: string;
  readonly fault?: { readonly template: string; readonly isNodeBound: boolean } | undefined;
  readonly loss?: { readonly signal: LossSignal; readonly isGuilty: boolean } | undefined;
}

export function convertVerdicts({ node, fault, loss }: LegacyVerdicts): readonly Regression[] {
  const guilty: Evidence = { withChange: "keeps-failing", withoutChange: "works" };
  const regressions: Regression[] = [];
  if (fault !== undefined)
    regressions.push({
      signal: "pods",
      subject: fault.template,
      nodes: [node],
      symptom: `a pod of ${fault.template} has failed`,
      impact: fault.isNodeBound ? "node" : "workload",
      evidence: guilty,
    });
  if (loss !== undefined)
    regressions.push({
      signal: loss.signal,
      subject: node,
      nodes: [node],
      symptom: `the node has lost its ${loss.signal}`,
      impact: "node",
      evidence: loss.isGuilty ? guilty : { ...guilty, withoutChange: "untested" },
    });
  return regressions;
}
