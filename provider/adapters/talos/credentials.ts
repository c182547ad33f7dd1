import { createHash, createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { memoize } from "../../model/memoize";
import { unlessThrown } from "../../errors/unless-thrown";

/** PEM credentials of a talosconfig context. `key` is secret. */
export interface TalosCredentials {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

interface EncodedCredentials {
  /** Base64-encoded PEM, as stored in the talosconfig. */
  readonly ca: string;
  readonly crt: string;
  readonly key: string;
}

type Decoded =
  | { readonly kind: "credentials"; readonly credentials: TalosCredentials }
  | {
      readonly kind: "problems";
      readonly problems: readonly string[];
      /** A clock that is behind would explain all of them. */
      readonly isOnlyEarly?: boolean;
    };

/** Decodes the credentials and validates them at `now` (Unix time in ms), if given. Problems never quote a secret. */
export function decodeCredentials(encoded: EncodedCredentials, now: number | undefined): Decoded {
  const ca = readCertificate(encoded.ca);
  const certificate = readCertificate(encoded.crt);
  const key = readKey(encoded.key);
  const problems = [
    certificateProblem("ca", ca, now),
    certificateProblem("crt", certificate, now),
    keyProblem(key, certificate),
  ].filter((problem) => problem !== undefined);
  if (key === undefined || problems.length > 0) {
    const isOnlyEarly = problems.every(({ kind }) => kind === "not-yet-valid");
    return {
      kind: "problems",
      problems: problems.map(describeProblem),
      ...(isOnlyEarly && { isOnlyEarly }),
    };
  }
  const credentials = {
    ca: decode(encoded.ca),
    certificate: decode(encoded.crt),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
  };
  return { kind: "credentials", credentials };
}

function decode(base64: string): string {
  return Buffer.from(base64, "base64").toString("utf8");
}

/** Cached, because every lifecycle call parses the same two certificates. Unlike keys, they are not secret. */
const readCertificate = memoize(10, (base64): X509Certificate | undefined =>
  unlessThrown(() => new X509Certificate(decode(base64))),
);

/**
 * Talos labels its keys `ED25519 PRIVATE KEY` although the body is PKCS #8 (siderolabs/crypto x509); OpenSSL reads that
 * body under the label `PRIVATE KEY` only.
 */
function readKey(base64: string): KeyObject | undefined {
  const pem = decode(base64).replaceAll("ED25519 PRIVATE KEY", "PRIVATE KEY");
  return unlessThrown(() => createPrivateKey(pem));
}

type CertificateField = "ca" | "crt";

type Problem =
  | { readonly kind: "invalid-key" | "other-key" | "post-quantum-key" }
  | { readonly kind: "invalid-certificate"; readonly field: CertificateField }
  | { readonly kind: "expired"; readonly field: CertificateField; readonly validTo: string }
  | {
      readonly kind: "not-yet-valid";
      readonly field: CertificateField;
      readonly validFrom: string;
      readonly now: number;
    };

function certificateProblem(
  field: CertificateField,
  certificate: X509Certificate | undefined,
  now: number | undefined,
): Problem | undefined {
  if (certificate === undefined) return { kind: "invalid-certificate", field };
  if (now === undefined) return undefined;
  const { validFrom, validTo } = certificate;
  if (Date.parse(validTo) < now) return { kind: "expired", field, validTo };
  if (Date.parse(validFrom) > now) return { kind: "not-yet-valid", field, validFrom, now };
  return undefined;
}

function keyProblem(
  key: KeyObject | undefined,
  certificate: X509Certificate | undefined,
): Problem | undefined {
  // Go omits ML-DSA from `signature_algorithms_cert`, so OpenSSL sends no client certificate (Go 1.27 crypto/tls/common.go).
  const type = (key ?? unlessThrown(() => certificate?.publicKey))?.asymmetricKeyType;
  if (type?.startsWith("ml-dsa")) return { kind: "post-quantum-key" };
  if (key === undefined) return { kind: "invalid-key" };
  return certificate?.checkPrivateKey(key) === false ? { kind: "other-key" } : undefined;
}

function describeProblem(problem: Problem): string {
  switch (problem.kind) {
    case "invalid-key":
      return "key is not a base64-encoded PEM private key";
    case "post-quantum-key":
      return "key is a post-quantum ML-DSA key, with which Node.js cannot connect to Talos. To return the cluster to ECDSA, run talosctl rotate-ca --with-pqc=false with this talosconfig";
    case "other-key":
      return "key does not match the certificate in crt";
    case "invalid-certificate":
      return `${problem.field} is not a base64-encoded PEM certificate`;
    case "expired":
      return `the certificate in ${problem.field} expired on ${utcTime(problem.validTo)}`;
    case "not-yet-valid":
      return `the certificate in ${problem.field} is not valid before ${utcTime(problem.validFrom)}: check the clock of this machine, which shows ${utcTime(problem.now)}`;
  }
}

function utcTime(date: string | number): string {
  return `${new Date(date).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

/** The SHA-256 fingerprint (hex) of the Talos API's CA. It identifies the cluster and is not secret. */
export function authorityOf({ ca }: Pick<TalosCredentials, "ca">): string {
  return createHash("sha256").update(new X509Certificate(ca).raw).digest("hex");
}
