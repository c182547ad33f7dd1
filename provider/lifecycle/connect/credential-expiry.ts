import { X509Certificate } from "node:crypto";
import { findClientCertificate } from "../../adapters/kubernetes/kubeconfig";
import { parseTalosconfig } from "../../adapters/talos/talosconfig";
import type { Files } from "../../ports";
import type { CredentialExpiry, Credentials } from "../../preflight/credential-findings";
import { readCredential, readKubeconfig } from "./read-access";

type Reader = Pick<Files, "readText">;

/**
 * When the client certificates expire, even if they already have. Contacts no cluster. Never throws: an unusable
 * credential is reported where it is used.
 */
export async function readCredentialExpiry(
  request: Credentials,
  files: Reader,
): Promise<CredentialExpiry> {
  return {
    talosconfig: (await readValidity(readTalosCertificate(request, files)))?.to,
    kubeconfig: (await readValidity(readKubernetesCertificate(request, files)))?.to,
  };
}

/** A day, and an hour for issuers that backdate their certificates. */
const shortLifetimeMs = 25 * 3_600_000;

/** Whether the client certificate is valid for a day at most, as those are that a job gets for itself. Never throws. */
export async function isShortLived(
  credential: keyof CredentialExpiry,
  request: Credentials,
  files: Reader,
): Promise<boolean> {
  const read = credential === "talosconfig" ? readTalosCertificate : readKubernetesCertificate;
  const validity = await readValidity(read(request, files));
  return validity !== undefined && validity.to - validity.from <= shortLifetimeMs;
}

async function readValidity(
  certificate: Promise<string | undefined>,
): Promise<{ readonly from: number; readonly to: number } | undefined> {
  try {
    const pem = await certificate;
    if (pem === undefined) return undefined;
    const { validFrom, validTo } = new X509Certificate(pem);
    const to = Date.parse(validTo);
    return Number.isNaN(to) ? undefined : { from: Date.parse(validFrom), to };
  } catch {
    return undefined;
  }
}

async function readTalosCertificate(
  { talosconfig, context }: Credentials,
  files: Reader,
): Promise<string | undefined> {
  const text = await readCredential(talosconfig, files);
  const parsed = parseTalosconfig(text, { context, now: undefined });
  return parsed.kind === "problems" ? undefined : parsed.access.certificate;
}

async function readKubernetesCertificate(
  request: Credentials,
  files: Reader,
): Promise<string | undefined> {
  const text = await readKubeconfig(request, files);
  if (text === undefined) return undefined;
  const { pem, path } = findClientCertificate(text);
  if (pem !== undefined || path === undefined) return pem;
  return files.readText(path);
}
