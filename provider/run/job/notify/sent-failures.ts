import { createHash } from "node:crypto";
import { redact } from "../../../errors/redact";
import { fieldsOf, parseJson } from "../../../model/fields";
import type { Request } from "../../../model/request";
import { type Clock, timeOfDay } from "../../../ports";
import { leaseAnnotation, type LeaseAnnotation } from "../../../lease/lease-annotation";
import type { Leases } from "../../../ports/leases";
import { deliver, type Notification, type Webhook, type WebhookPorts } from "./webhooks";

/** Where a stack remembers which failures its webhooks have received. The text holds only digests and times. */
export type SentFailures = LeaseAnnotation;

interface Failure {
  readonly notification: Notification;
  /** What makes it the same failure as an earlier one: versions, codes and names, but no sentence. */
  readonly identity: readonly (string | undefined)[];
  /** Without it, every failure is sent. */
  readonly sent: SentFailures | undefined;
  /** It is sent even if it repeats. */
  readonly isRequired?: boolean;
}

const reminderMs = 86_400_000;
const maxEntries = 32;

/** Sends a failure to each webhook that has not accepted the same one within a day. Never throws. */
export async function deliverFailure(
  ports: WebhookPorts & { readonly clock: Clock },
  webhooks: readonly Webhook[],
  { notification, identity, sent, isRequired = false }: Failure,
): Promise<void> {
  if (webhooks.length === 0) return;
  const now = timeOfDay(ports.clock);
  const stored = fieldsOf(parseJson((await sent?.read().catch(() => undefined)) ?? ""));
  const recent = new Map(
    Object.entries(stored).filter(([, at]) => Math.abs(now - Number(at)) < reminderMs),
  );
  const deliveries = webhooks.map(async (webhook, index) => {
    // Not the whole URL: a digest would allow guessing its password.
    const id = digest(redact([index, new URL(webhook.url).host, ...identity].join()));
    if (recent.has(id) && !isRequired) return false;
    const isDelivered = await deliver(ports, webhook, notification);
    if (isDelivered) recent.set(id, now);
    return isDelivered;
  });
  if (!(await Promise.all(deliveries)).includes(true)) return;
  const text = JSON.stringify(Object.fromEntries([...recent].slice(-maxEntries)));
  // At worst, the message is repeated.
  await sent?.write(text).catch(() => undefined);
}

/** After a success, the same failure is news again. Never throws. */
export async function forgetFailures(sent: SentFailures | undefined): Promise<void> {
  await sent?.write("").catch(() => undefined);
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}

/** Followed by a digest of the resource's URN, because stacks may share a Lease. */
const notifiedAnnotation = "talos-upgrade.pulumi.com/notified";

/**
 * The Lease is the only place that a refused job with a fresh disk can write to. Its holder is not affected. Warnings
 * of an expiry have their own annotation, because a success clears that of the failures.
 */
export function sentOnLease(
  leases: Leases,
  { lease, urn = "" }: Pick<Request, "lease" | "urn">,
  subject: "failures" | "expiry" = "failures",
): SentFailures {
  const annotation = `${notifiedAnnotation}-${digest(subject === "expiry" ? `${urn} expiry` : urn)}`;
  return leaseAnnotation(leases, lease, annotation);
}
