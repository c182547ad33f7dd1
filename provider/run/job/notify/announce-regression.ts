import { redact } from "../../../errors/redact";
import { isFailing, isSameRegression, type Regression } from "../../../model/regression";
import { lineOf } from "../../../model/text";
import { describeRegression } from "../../../state/describe-run";
import { controllerNameIn } from "../../../workloads/workload";
import { jobCache, type RunState } from "../run-state";
import { postNews } from "./run-messages";

const announced = jobCache(() => new Map<string, Regression>());

/** A broken node fails many workloads at once. The run's error names the rest. */
const maxPosted = 3;
const posted = jobCache(() => new Set<string>());

export function hasAnnouncedRegression(run: Pick<RunState, "progress">): boolean {
  return announced(run).size > 0;
}

/** Warns of a regression once, and notifies the webhooks unless an earlier job has reported it. */
export function announceRegression(run: RunState, id: string, regression: Regression): void {
  if (announced(run).has(id)) return;
  announced(run).set(id, regression);
  const reason = redact(describeRegression(regression));
  const summary = `Possible regression ${reason}. The upgrade waits.`;
  run.ports.reporter.warn(summary);
  // Pulumi's table shows a warning only when the update has ended.
  const symptom = redact(lineOf(regression.symptom));
  const { signal, subject, nodes } = regression;
  const owner = signal === "pods" ? controllerNameIn(redact(subject)) : undefined;
  run.ports.reporter.emit({ kind: "regression-opened", id, nodes, symptom, owner });
  // `status` reads the record. If this write fails, so does the one before the next change, which reports it.
  run.record.flush().catch(() => undefined);
  if (wasReported(run, regression) || posted(run).size >= maxPosted) return;
  posted(run).add(id);
  postNews(run, { moment: "regression", node: regression.nodes[0], reason, summary });
}

/** Says that an announced regression is cleared. */
export function announceEnd(run: RunState, id: string): void {
  const regression = announced(run).get(id);
  if (regression === undefined) return;
  announced(run).delete(id);
  run.ports.reporter.emit({ kind: "regression-cleared", id });
  const reason = redact(describeRegression(regression));
  const summary = `Cleared the possible regression ${reason}.`;
  run.ports.reporter.info(summary);
  if (posted(run).delete(id))
    postNews(run, {
      moment: "regression",
      node: regression.nodes[0],
      reason,
      summary,
      outcome: "cleared",
    });
}

function wasReported(
  { unresolved, changes }: Pick<RunState, "changes" | "unresolved">,
  regression: Regression,
): boolean {
  if (changes.begun.length > 0) return false;
  const earlier = unresolved.hopAtStart?.regressions?.filter(isFailing) ?? [];
  const isKnown = earlier.some((each) => isSameRegression(each, regression));
  return isKnown || unresolved.failure !== undefined;
}
