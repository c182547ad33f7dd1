import { fieldsOf, parseJson, textIn } from "../../../model/fields";
import type { AlertSilence } from "../../../model/request";
import { timeOfDay } from "../../../ports";
import type { ExternalRequest, ExternalResponse } from "../../../ports/external";
import { isRefusedByApiServer, sendRequest } from "../../../ports/services";
import type { RunState } from "../run-state";

// Short, so that it expires soon after a run that was killed.
const lengthMs = 600_000;
const extendMs = 180_000;
// An Alertmanager without a volume loses its silences with its pod, and by default notifies 30 s after an alert.
const pollMs = 5_000;
const requestMs = 10_000;

interface Silence {
  readonly id: string;
  readonly startsAt: string;
  readonly endsAt: string;
}

type Send = (
  method: ExternalRequest["method"],
  path: string,
  body?: unknown,
) => Promise<ExternalResponse>;

/**
 * Silences the expected alerts while `isWanted` is true, and returns the function that ends the silences. A failure
 * never stops the run (Alertmanager: api/v2/api.go).
 */
export function maintainSilence(run: RunState, isWanted: () => boolean): () => Promise<void> {
  const ends = (run.request.silences ?? []).map((silence) => maintainOne(run, silence, isWanted));
  return async () => {
    await Promise.all(ends.map((end) => end()));
  };
}

function maintainOne(
  { ports, clusterName }: RunState,
  silence: AlertSilence,
  isWanted: () => boolean,
): () => Promise<void> {
  const { clock, reporter } = ports;
  const api = `${silence.alertmanager.replace(/\/+$/, "")}/api/v2/`;
  const send: Send = (method, path, body) =>
    sendRequest(ports, {
      method,
      url: api + path,
      headers: silence.headers,
      deadlineMs: requestMs,
      ...(body === undefined ? {} : { body }),
    });
  let current: Silence | undefined;
  let isReported = false;
  let isOver = false;
  const { promise: ended, resolve: end }: PromiseWithResolvers<void> = Promise.withResolvers();
  const report = (problem: string): void => {
    if (!isReported) reporter.info(`Cannot silence alerts: ${new URL(api).host} ${problem}.`);
    isReported = true;
  };
  const renew = async (): Promise<void> => {
    if (current !== undefined) current = await refresh(send, current);
    const now = timeOfDay(clock);
    if (current !== undefined && Date.parse(current.endsAt) - now > lengthMs - extendMs) return;
    const wanted = {
      matchers: silence.matchers,
      startsAt: new Date(now).toISOString(),
      endsAt: new Date(now + lengthMs).toISOString(),
      createdBy: "pulumi-talos-upgrade",
      comment: `${clusterName} is being upgraded`,
      // Alertmanager extends a silence only under the start time that it assigned; with another it creates a new one.
      ...(current && { id: current.id, startsAt: current.startsAt }),
    };
    const { status, text } = await send("POST", "silences", wanted);
    const id = textIn(fieldsOf(parseJson(text))["silenceID"]);
    if (status !== 200 || id === undefined) report(`returned status ${status}`);
    else current = { id, startsAt: wanted.startsAt, endsAt: wanted.endsAt };
  };
  const expire = async (): Promise<void> => {
    if (current === undefined) return;
    const response = await send("DELETE", pathOf(current)).catch(() => undefined);
    // Otherwise the next poll tries again.
    if (response !== undefined && response.status < 500) current = undefined;
  };
  const maintain = async (): Promise<void> => {
    while (!isOver) {
      const update = isWanted() ? renew : expire;
      await update().catch((error: unknown) => {
        report(
          isRefusedByApiServer(error)
            ? `is not accessible through the API server: ${error.message}`
            : "is unreachable",
        );
      });
      await Promise.race([clock.sleep(pollMs), ended]);
    }
    await expire();
  };
  const maintained = maintain();
  return () => {
    isOver = true;
    end();
    return maintained;
  };
}

/** The silence as Alertmanager has it now: undefined if it is lost, and unchanged if Alertmanager is down. */
async function refresh(send: Send, silence: Silence): Promise<Silence | undefined> {
  const response = await send("GET", pathOf(silence)).catch(() => undefined);
  if (response?.status === 404) return undefined;
  const { startsAt, endsAt } = fieldsOf(parseJson(response?.text ?? ""));
  return {
    id: silence.id,
    startsAt: textIn(startsAt) ?? silence.startsAt,
    endsAt: textIn(endsAt) ?? silence.endsAt,
  };
}

function pathOf({ id }: Silence): string {
  return `silence/${encodeURIComponent(id)}`;
}
