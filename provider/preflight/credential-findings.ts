import { shellCommand } from "../errors/shell-commands";
import { newTalosconfig } from "../errors/catalogue/credential-advice";
import {
  chain,
  cliCommand,
  configRemoveCommand,
  configSetCommand,
  storeSecretCommand,
} from "../errors/commands";
import { type Message, msg } from "../errors/message";
import { shellQuote } from "../errors/shell-quote";
import type { Finding } from "../model/plan";
import type { Credential, CredentialSource, Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { counted } from "../model/text";

export type Credentials = Pick<Request, "talosconfig" | "context" | "kubeconfig">;

/** In Unix milliseconds. Undefined for a credential that has no readable client certificate. */
export type CredentialExpiry = Readonly<
  Partial<Record<"talosconfig" | "kubeconfig", number | undefined>>
>;

interface CredentialFacts {
  readonly request: Credentials;
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  readonly expiry: CredentialExpiry;
  readonly now: number;
  /** How long the pending upgrade is expected to take. */
  readonly estimatedMs?: number | undefined;
  readonly isKubeconfigRejected?: boolean | undefined;
}

const dayMs = 24 * 3_600_000;
const noticeMs = 30 * dayMs;

/**
 * Credentials that need renewal, whether or not an upgrade is pending. A talosconfig is valid for a year by default
 * (Talos v1.14.0-rc.1 pkg/machinery/config/generate/secrets/ca.go), and can issue its successor only until then.
 */
export function credentialFindings(facts: CredentialFacts): readonly Finding[] {
  return [...talosconfigFindings(facts), ...kubeconfigFindings(facts)];
}

function talosconfigFindings(facts: CredentialFacts): readonly Finding[] {
  const { expiry, now, estimatedMs = 0 } = facts;
  const leftMs = (expiry.talosconfig ?? Infinity) - now;
  if (leftMs >= Math.max(noticeMs, estimatedMs)) return [];
  return [
    {
      code: "certificate-expires",
      severity: leftMs <= estimatedMs ? "blocker" : "warning",
      message: `The client certificate of the talosconfig ${describeExpiry(leftMs, estimatedMs)}.`,
      remedy: talosconfigRenewal(facts),
    },
  ];
}

function kubeconfigFindings({
  request: { kubeconfig },
  expiry,
  now,
  isKubeconfigRejected,
}: CredentialFacts): readonly Finding[] {
  if (kubeconfig === undefined) return [];
  const remedy = kubeconfigRenewal(kubeconfig);
  if (isKubeconfigRejected === true) {
    const message =
      "The cluster rejects the kubeconfig from clusterStack, so the admin kubeconfig from Talos is used.";
    return [{ code: "kubeconfig-rejected", severity: "warning", message, remedy }];
  }
  const leftMs = (expiry.kubeconfig ?? Infinity) - now;
  if (leftMs >= noticeMs) return [];
  const message = `The client certificate of the kubeconfig ${describeExpiry(leftMs, 0)}.`;
  return [{ code: "kubeconfig-expires", severity: "warning", message, remedy }];
}

/** Rounds to days, so that previews on the same day have the same text. */
function describeExpiry(leftMs: number, estimatedMs: number): string {
  if (leftMs <= 0) return "has expired";
  if (leftMs <= estimatedMs) return "expires before the upgrade is expected to finish";
  const days = Math.floor(leftMs / dayMs);
  return days === 0 ? "expires within a day" : `expires in ${counted(days, "day")}`;
}

function talosconfigRenewal({ request, snapshot }: CredentialFacts): Message {
  const { talosconfig, context } = request;
  const node = snapshot.nodes.find(({ role }) => role === "controlplane");
  const address = node === undefined ? "<control-plane node>" : shellQuote(node.address);
  const issue = `config new ${newTalosconfig} --roles os:admin -n ${address}`;
  const commands: Message[] = [shellCommand`mkdir -p ~/.talos`];
  if (talosconfig.kind === "path") {
    const selection = context === undefined ? "" : ` --context ${shellQuote(context)}`;
    commands.push(
      shellCommand`talosctl --talosconfig ${shellQuote(talosconfig.path)}${selection} ${issue}`,
      configSetCommand("talosconfigPath", newTalosconfig),
    );
  } else {
    if (talosconfig.source !== undefined) return sourceRenewal(talosconfig.source);
    const current = `${newTalosconfig}.old`;
    commands.push(
      shellCommand`${cliCommand("export-talosconfig")} --output ${current}`,
      shellCommand`talosctl --talosconfig ${current} ${issue}`,
      storeSecretCommand("talosconfig", newTalosconfig),
      shellCommand`rm ${current}`,
    );
  }
  // Talos chooses the name of the new file's only context.
  if (context !== undefined) commands.push(configRemoveCommand("context"));
  return msg`Renew it while it is valid, with a new file name for <name>: ${chain(commands)}`;
}

function kubeconfigRenewal(kubeconfig: Credential): Message {
  const fromTalos = "To get the admin kubeconfig from Talos on every run instead";
  if (kubeconfig.kind === "path")
    return msg`Replace ${kubeconfig.path} with a new one from its issuer. ${fromTalos}: ${configRemoveCommand("kubeconfigPath")}`;
  if (kubeconfig.source !== undefined) return sourceRenewal(kubeconfig.source);
  return msg`Get a new one from its issuer, and store it: ${storeSecretCommand("kubeconfig", "<file>")}. ${fromTalos}: ${configRemoveCommand("kubeconfig")}`;
}

function sourceRenewal(source: CredentialSource): string {
  if (source.kind === "stack")
    return `Renew it in the stack ${source.stack}, and update that stack, so that its output "${source.output}" has the new one.`;
  return "Renew the client certificate that the program passes as clientConfiguration. Do not replace the machine secrets, which contain the cluster's certificate authorities.";
}
