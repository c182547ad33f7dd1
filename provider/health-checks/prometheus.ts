import { redact } from "../errors/redact";
import { type Fields, fieldsOf, isFields, parseJson, textIn } from "../model/fields";
import type { Expectation, PrometheusCheck } from "../model/request";
import { counted, describeDuration, listed } from "../model/text";
import { PortError, isPortError } from "../ports";
import type { ExternalResponse } from "../ports/external";
import type { HttpClients } from "../ports/services";
import { alertNamesIn, isSkewAlert, withoutSkewAlert } from "./alerts";

export interface CheckFailure {
  /** One clause without a full stop. */
  readonly reason: string;
  /** The values that it has read, or the last lines of a command. They may hold a secret, so they are never stored. */
  readonly output?: string | undefined;
  /** Set if the result says nothing about the cluster, because Prometheus is down or has just restarted. */
  readonly monitoring?: "unavailable" | "warming-up";
}

/** Two scrapes and one rule evaluation at Prometheus' default intervals of one minute. */
const firstResultsMs = 3 * 60_000;

/** Long enough for a rule with `for: 15m` to fire after its first result. */
export const warmUpMs = firstResultsMs + 15 * 60_000;

const requestMs = 10_000;
const maxDetailLength = 300;
const unavailableStatuses: readonly number[] = [429, 502, 503, 504];

/** Evaluates the query once. With `detectRestart`, a pass that may be due to a restart of Prometheus is a failure. */
export async function runPrometheusCheck(
  check: PrometheusCheck,
  clients: HttpClients & { readonly detectRestart?: boolean; readonly hasSkew?: boolean },
): Promise<CheckFailure | undefined> {
  const get: Get = async (path) => {
    const { href } = new URL(`${check.url.replace(/\/+$/, "")}/api/v1/`);
    const request = {
      method: "GET",
      url: href + path,
      headers: check.headers,
      deadlineMs: requestMs,
    } as const;
    return (await clients.kubernetes?.callService?.(request)) ?? clients.external.send(request);
  };
  const evaluated = { ...check, hasSkew: clients.hasSkew === true };
  try {
    const failure = await evaluate(get, evaluated);
    if (failure !== undefined || clients.detectRestart !== true) return failure;
    return await checkWarmUp(get, evaluated);
  } catch (error) {
    if (!isPortError(error, "unreachable")) throw error;
    return { reason: error.message, monitoring: "unavailable" };
  }
}

/** Requests a path below `/api/v1/`. Throws PortError. */
type Get = (path: string) => Promise<ExternalResponse>;

interface Evaluation extends Pick<PrometheusCheck, "query" | "expect"> {
  /** The alert on version skew does not count. */
  readonly hasSkew: boolean;
}

async function evaluate(
  get: Get,
  { query, expect, hasSkew }: Evaluation,
): Promise<CheckFailure | undefined> {
  const sent = hasSkew ? withoutSkewAlert(query) : query;
  const { status, text } = await get(`query?query=${encodeURIComponent(sent)}`);
  const body = fieldsOf(parseJson(text));
  const { resultType, result: all } = fieldsOf(body["data"]);
  // A recording rule may repeat the alert under another metric's name.
  const result = hasSkew && Array.isArray(all) ? all.filter((each) => !isSkewAlert(each)) : all;
  const samples = samplesIn({ data: { resultType, result } });
  if (status !== 200 || samples === undefined) {
    return {
      reason: `Prometheus returned status ${status} for \`${query}\`${detailOf(body["error"])}`,
      ...(unavailableStatuses.includes(status) && { monitoring: "unavailable" }),
    };
  }
  const [warning] = warningsIn(body);
  if (warning !== undefined || body["isPartial"] === true) {
    const reason = `the result of \`${query}\` may be incomplete${detailOf(warning)}`;
    return { reason, monitoring: "unavailable" };
  }
  const failure = compare(samples, expect, query);
  return failure === undefined ? undefined : withAlertNames(failure, result);
}

function withAlertNames(failure: CheckFailure, samples: unknown): CheckFailure {
  const names = alertNamesIn(samples);
  if (names.length === 0) return failure;
  return { ...failure, reason: `${failure.reason} (alerts${detailOf(listed(names, 10))})` };
}

/**
 * Thanos reports a store that is down in `warnings`. Before Prometheus had `infos`, it listed informational annotations
 * there too (Prometheus: util/annotations/annotations.go).
 */
function warningsIn({ warnings }: Fields): readonly unknown[] {
  const all: readonly unknown[] = Array.isArray(warnings) ? warnings : [];
  return all.filter((warning) => textIn(warning)?.startsWith("PromQL info") !== true);
}

function detailOf(value: unknown): string {
  const text = redact(textIn(value) ?? "").replace(/\s+/g, " ");
  return text === "" ? "" : `: ${text.slice(0, maxDetailLength)}`;
}

const onlyFiring = /\balertstate\s*(?:=~?\s*(["'`])firing\1|![=~]\s*(["'`])pending\2)/g;

/**
 * A Prometheus without a volume loses its samples and alerts with its pod. At first every query is empty, and then an
 * alert that would be firing is pending until its `for` has passed again.
 */
async function checkWarmUp(get: Get, evaluation: Evaluation): Promise<CheckFailure | undefined> {
  const { query, expect } = evaluation;
  if (expect.kind !== "empty" && !/\bALERTS\b/.test(query)) return undefined;
  const uptimeMs = await readUptime(get);
  if (uptimeMs === undefined || uptimeMs >= warmUpMs) return undefined;
  if (uptimeMs < firstResultsMs) {
    const reason = `Prometheus started less than ${describeDuration(firstResultsMs)} ago and may not have data yet`;
    return { reason, monitoring: "warming-up" };
  }
  const withPending = query.replace(onlyFiring, 'alertstate=~"pending|firing"');
  if (withPending === query) return undefined;
  const failure = await evaluate(get, { ...evaluation, query: withPending });
  if (failure === undefined) return undefined;
  const reason = `Prometheus has restarted, so pending alerts count too: ${failure.reason}`;
  return { ...failure, reason, monitoring: "warming-up" };
}

/** By the server's own clock. Undefined for a server that implements only the query API. */
async function readUptime(get: Get): Promise<number | undefined> {
  const read = async (path: string): Promise<Fields> => {
    const { status, text } = await get(path);
    if (!unavailableStatuses.includes(status)) return fieldsOf(parseJson(text));
    throw new PortError({ kind: "unreachable", message: `Prometheus returned status ${status}` });
  };
  const { startTime } = fieldsOf((await read("status/runtimeinfo"))["data"]);
  const startedAt = Date.parse(textIn(startTime) ?? "");
  if (Number.isNaN(startedAt)) return undefined;
  const [seconds] = samplesIn(await read("query?query=time()")) ?? [];
  return seconds === undefined ? undefined : seconds * 1000 - startedAt;
}

/** The values of a vector or a scalar; undefined for other result types (Prometheus: HTTP API, instant queries). */
function samplesIn(body: unknown): readonly number[] | undefined {
  const { resultType, result } = fieldsOf(fieldsOf(body)["data"]);
  if (!Array.isArray(result)) return undefined;
  if (resultType === "scalar") return [numberIn(result)];
  if (resultType !== "vector") return undefined;
  return result.map((sample: unknown) => {
    const value = isFields(sample) ? sample["value"] : undefined;
    return Array.isArray(value) ? numberIn(value) : Number.NaN;
  });
}

/** Prometheus writes `+Inf`. */
function numberIn([, value]: readonly unknown[]): number {
  return Number(String(value).replace(/Inf$/, "Infinity"));
}

function compare(
  values: readonly number[],
  expect: Expectation,
  query: string,
): CheckFailure | undefined {
  if (expect.kind === "empty") {
    if (values.length === 0) return undefined;
    return { reason: `\`${query}\` has ${counted(values.length, "result")}, but none is expected` };
  }
  if (values.length === 0) return { reason: `\`${query}\` has no result` };
  const { kind, limit } = expect;
  const wrong = values.find((value) => !(kind === "below" ? value < limit : value > limit));
  if (wrong === undefined) return undefined;
  return { reason: `\`${query}\` is not ${kind} ${limit}`, output: String(wrong) };
}
