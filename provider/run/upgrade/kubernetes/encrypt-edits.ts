import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";

const algorithm = "aes-256-gcm";
const nonceLength = 12;
const authTagLength = 16;

function derive(secret: string, purpose: string): Buffer {
  return createHmac("sha256", secret)
    .update(`pulumi-talos-upgrade manifest edits: ${purpose}`)
    .digest();
}

/** Returns base64. The nonce is derived from the text, so it repeats only with the same text. */
export function encryptEdits(text: string, secret: string): string {
  const nonce = derive(secret, `nonce ${text}`).subarray(0, nonceLength);
  const cipher = createCipheriv(algorithm, derive(secret, "key"), nonce);
  const body = Buffer.concat([cipher.update(text, "utf8"), cipher.final()]);
  return Buffer.concat([nonce, body, cipher.getAuthTag()]).toString("base64");
}

/** Undefined unless `encryptEdits` has produced exactly this with the same secret. */
export function decryptEdits(encrypted: string, secret: string): string | undefined {
  const bytes = Buffer.from(encrypted, "base64");
  try {
    const nonce = bytes.subarray(0, nonceLength);
    const decipher = createDecipheriv(algorithm, derive(secret, "key"), nonce, { authTagLength });
    decipher.setAuthTag(bytes.subarray(-authTagLength));
    const body = decipher.update(bytes.subarray(nonceLength, -authTagLength));
    return Buffer.concat([body, decipher.final()]).toString("utf8");
  } catch {
    return undefined;
  }
}
