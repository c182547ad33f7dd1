import { redact } from "../../errors/redact";
import { renderScreen } from "../../errors/screen";
import { msg } from "../../errors/message";
import type { Finding } from "../../model/plan";
import type { Request } from "../../model/request";
import { deliverFailure, sentOnLease } from "../../run/job/notify/sent-failures";
import { distinctWebhooks } from "../../run/job/notify/webhooks";
import { isShortLived } from "../connect/credential-expiry";
import type { Dependencies } from "../connect/dependencies";

const credentialOf = new Map<string, "talosconfig" | "kubeconfig">([
  ["certificate-expires", "talosconfig"],
  ["kubeconfig-expires", "kubeconfig"],
]);

/**
 * Sends the warnings about expiring credentials to the afterRun webhooks, each at most once a day. Nobody reads the log
 * of a job that succeeds, and a talosconfig can renew itself only while it is valid. Never throws.
 */
export async function notifyExpiry(
  request: Request,
  findings: readonly Finding[],
  dependencies: Dependencies,
): Promise<void> {
  const { clock, external, files, stack } = dependencies;
  const webhooks = distinctWebhooks(request.hooks.afterRun);
  if (webhooks.length === 0) return;
  for (const { code, severity, message, remedy } of findings) {
    const credential = credentialOf.get(code);
    if (credential === undefined || severity !== "warning") continue;
    if (await isShortLived(credential, request, files)) continue;
    const cluster = await dependencies.openCluster(request).catch(() => undefined);
    if (cluster === undefined) return;
    const reporter = dependencies.openProgress(request.urn);
    const summary = redact(renderScreen(msg`${message} ${remedy}`, stack));
    try {
      await deliverFailure(
        { clock, external, reporter, kubernetes: cluster.kubernetes },
        webhooks,
        {
          notification: {
            moment: "expiring",
            cluster: cluster.name,
            stack: stack?.name,
            outcome: code,
            summary,
          },
          identity: [code],
          sent: sentOnLease(cluster.leases, request, "expiry"),
        },
      );
    } finally {
      cluster.close();
      await reporter.end();
    }
  }
}
