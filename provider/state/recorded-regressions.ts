import { redact } from "../errors/redact";
import { maxRegressionNodes, maxSymptomLength } from "../model/record/regression-schema";
import { type Regression, resultsWithChange } from "../model/regression";

const maxLength = 6_144;
/** Once the record is full. */
const fewNodes = 8;

/** Without what only the current run knows, and without secrets. */
export function storableRegression(regression: Regression): Regression {
  const { signal, subject, nodes, impact, evidence, steadyMs } = regression;
  const symptom = redact(regression.symptom).slice(0, maxSymptomLength);
  return {
    signal,
    subject,
    nodes: nodes.slice(0, maxRegressionNodes),
    symptom,
    impact,
    evidence,
    steadyMs,
  };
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
