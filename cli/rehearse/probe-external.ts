import { fieldsOf, parseJson, textIn } from "../../provider/model/fields";
import type { AlertSilence, Request } from "../../provider/model/request";
import { PortError } from "../../provider/ports";
import type { ExternalRequest } from "../../provider/ports/external";
import { type HttpClients, sendRequest } from "../../provider/ports/services";
import { type Webhook, webhookRequest } from "../../provider/run/job/notify/webhooks";

/** The result of probing an external service that the upgrade will call. */
export interface ProbeResult {
  readonly isGood: boolean;
  /** What was probed, and the outcome. */
  readonly text: string;
  /** Empty if the probe succeeded. */
  readonly remedy: string;
}

const deadlineMs = 10_000;
const silenceMs = 60_000;

/** Sends a test message to each webhook, and creates and deletes each Alertmanager silence. */
export async function probeExternal(
  { hooks, silences }: Pick<Request, "hooks" | "silences">,
  { cluster, now, ...clients }: { cluster: string; now: number } & HttpClients,
): Promise<readonly ProbeResult[]> {
  const distinct = new Map<string, { webhook: Webhook; property: string }>();
  for (const [moment, all] of Object.entries(hooks)) {
    for (const [index, webhook] of all.entries()) {
      const property = `hooks.${moment}[${String(index)}]`;
      if (webhook.kind === "webhook") distinct.set(JSON.stringify(webhook), { webhook, property });
    }
  }
  const summary = "this is a test message. An upgrade is being rehearsed, nothing is changed.";
  const webhooks = [...distinct.values()].map(
    async ({ webhook, property }): Promise<ProbeResult> => {
      const request = webhookRequest(webhook, { moment: "rehearsal", cluster, summary });
      const { status, problem } = await probe(clients, request);
      const host = new URL(webhook.url).host;
      if (status !== undefined && status < 400)
        return { isGood: true, text: `webhook ${host} accepted a test message`, remedy: "" };
      return { isGood: false, text: `webhook ${host} ${problem}`, remedy: `correct ${property}` };
    },
  );
  const probes = (silences ?? []).map((silence) => probeSilence(silence, now, clients));
  return Promise.all([...webhooks, ...probes]);
}

async function probeSilence(
  { alertmanager, headers, matchers }: AlertSilence,
  now: number,
  clients: HttpClients,
): Promise<ProbeResult> {
  const address = `${alertmanager.replace(/\/+$/, "")}/api/v2/silence`;
  const host = new URL(address).host;
  const { status, problem, body } = await probe(clients, {
    method: "POST",
    url: `${address}s`,
    headers,
    deadlineMs,
    body: {
      matchers,
      startsAt: new Date(now).toISOString(),
      endsAt: new Date(now + silenceMs).toISOString(),
      createdBy: "pulumi-talos-upgrade",
      comment: "rehearsal of an upgrade",
    },
  });
  const id = textIn(fieldsOf(parseJson(body))["silenceID"]);
  if (status !== 200 || id === undefined) {
    const remedy = "correct silences, or alerts will fire during the upgrade";
    return { isGood: false, text: `Alertmanager ${host} ${problem}`, remedy };
  }
  await probe(clients, {
    method: "DELETE",
    url: `${address}/${encodeURIComponent(id)}`,
    headers,
    deadlineMs,
  });
  return { isGood: true, text: `Alertmanager ${host} accepts silences`, remedy: "" };
}

async function probe(clients: HttpClients, request: ExternalRequest) {
  try {
    const { status, text } = await sendRequest(clients, request);
    return { status, problem: `returned HTTP ${String(status)}`, body: text };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    return { status: undefined, problem: `is unreachable: ${error.message}`, body: "" };
  }
}
