import { isDeepStrictEqual } from "node:util";
import { withoutSecretValues } from "../../../errors/redact";
import type { Hook, HookMoment } from "../../../model/request";
import { printable } from "../../../model/text";
import { fillBody } from "../../../model/webhook-body";
import type { Reporter } from "../../../ports";
import type { ExternalRequest } from "../../../ports/external";
import { type HttpClients, sendRequest } from "../../../ports/services";

export type Webhook = Extract<Hook, { kind: "webhook" }>;

/** The data passed to a hook. */
export interface HookFacts {
  readonly moment: HookMoment;
  readonly node?: string;
  /** The node's address. */
  readonly address?: string;
  readonly role?: "controlplane" | "worker";
  /** Present if `from` and `to` are versions of the kubelet, and not of Talos. */
  readonly component?: "kubelet";
  readonly from?: string;
  readonly to?: string;
  /** For after hooks: `done`, or the error code. */
  readonly outcome?: string;
  /** For a failed run: the cause, and what to do next. */
  readonly reason?: string;
  readonly next?: string;
}

/** A message for webhooks. Its texts are redacted already. */
export interface Notification extends Omit<HookFacts, "moment"> {
  readonly moment: HookMoment | "overdue" | "regression" | "refused" | "expiring" | "rehearsal";
  readonly cluster: string;
  readonly stack?: string | undefined;
  /** What has happened, without the cluster and the error. */
  readonly summary: string;
  /** The whole error, as Pulumi prints it. */
  readonly error?: string;
}

export type WebhookPorts = HttpClients & { readonly reporter: Pick<Reporter, "warn"> };

const deadlineMs = 10_000;

/** The webhooks among these hooks, each once. */
export function distinctWebhooks(hooks: readonly Hook[]): Webhook[] {
  const webhooks = hooks.filter((hook) => hook.kind === "webhook");
  return webhooks.filter(
    (hook, index) => webhooks.findIndex((each) => isDeepStrictEqual(each, hook)) === index,
  );
}

export function webhookRequest(webhook: Webhook, notification: Notification): ExternalRequest {
  const { url, headers } = webhook;
  const { summary, ...facts } = withInertText(withoutSecretValues(notification));
  const { cluster, stack, error } = facts;
  const subject = stack === undefined ? cluster : `${cluster} (stack ${stack})`;
  // A notification shows only the start, which must be the headline of a failure.
  const message = `${subject}: ${error === undefined ? summary : `${error}\n(${summary})`}`;
  // Slack and Mattermost display `text`. Other receivers can use the remaining fields.
  const body = { text: escapeForChat(message), ...facts };
  const request = { method: "POST", url, headers, body, deadlineMs } as const;
  if (webhook.body === undefined) return request;
  return { ...request, body: fillBody(webhook.body, { ...body, message }) };
}

/** These fields may quote the cluster. */
function withInertText(notification: Notification): Notification {
  const texts = (["summary", "error", "reason", "next"] as const).flatMap((name) => {
    const text = notification[name];
    return text === undefined ? [] : [[name, inert(text)] as const];
  });
  return { ...notification, ...Object.fromEntries(texts) };
}

/** A word that starts with `@`. Commands have such words too, as in `-p @patch.yaml` and `@pulumi/pulumi`. */
const mention = /(?<![\p{L}\p{N}])@(?!pulumi\/|[\w./-]+\.(?:ya?ml|json)\b)(?=\p{L})/gu;

/** Without control characters, mentions such as `@channel`, and Markdown links or images, which hide their target. */
function inert(text: string): string {
  return printable(text, { multiline: true }).replace(mention, "@ ").replaceAll("](", "] (");
}

/** Slack reads these three characters as markup, so `<control-plane node>` would become a link. */
function escapeForChat(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
}

/** Returns whether the webhook accepted the message, and warns if not. Never throws. */
export async function deliver(
  ports: WebhookPorts,
  webhook: Webhook,
  notification: Notification,
): Promise<boolean> {
  let problem = "is unreachable";
  try {
    const { status } = await sendRequest(ports, webhookRequest(webhook, notification));
    if (status < 400) return true;
    problem = `returned status ${status}`;
  } catch {
    // The reason, like a response, may quote the URL or a header.
  }
  const { host } = new URL(webhook.url);
  ports.reporter.warn(
    `The webhook at ${host} ${problem}, so it missed the ${notification.moment} message.`,
  );
  return false;
}
