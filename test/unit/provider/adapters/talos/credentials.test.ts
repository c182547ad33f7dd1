import assert from "node:assert/strict";
import { createPrivateKey, generateKeyPairSync } from "node:crypto";
import { authorityOf, decodeCredentials } from "../../../../../provider/adapters/talos/credentials";
import type {
  CertificateAuthority,
  KeyPair,
} from "../../../../../simulator/pki/certificate-authority";
import { currentValidity, talosAuthority } from "./fake-apid";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const now = Date.now();
const day = 86_400_000;

describe("decodeCredentials", () => {
  let authority: CertificateAuthority;
  let client: KeyPair;
  const subject = { commonName: undefined, organizations: ["os:admin"] };

  before(async () => {
    authority = await talosAuthority();
    client = await authority.issueClient(subject, currentValidity);
  });

  const decode = (change: Partial<Record<"ca" | "crt" | "key", string>>, at = now) =>
    decodeCredentials(
      {
        ca: base64(authority.certificate),
        crt: base64(client.certificate),
        key: base64(client.talosPrivateKey),
        ...change,
      },
      at,
    );

  it("returns PEM, with a key label that TLS accepts", () => {
    const decoded = decode({});
    assert.equal(decoded.kind, "credentials");
    const { ca, certificate, key } = decoded.credentials;
    assert.equal(ca, authority.certificate);
    assert.equal(certificate, client.certificate);
    assert.ok(
      createPrivateKey(key).equals(createPrivateKey(client.privateKey)),
      "the key is not the same",
    );
  });

  it("reports the expiry date", () => {
    const end = `${currentValidity.notAfter.toISOString().slice(0, 19).replace("T", " ")} UTC`;
    const decoded = decode({}, now + 2 * day);
    assert.deepEqual(decoded, {
      kind: "problems",
      problems: [
        `the certificate in ca expired on ${end}`,
        `the certificate in crt expired on ${end}`,
      ],
    });
  });

  it("suggests checking the clock for a certificate that is not yet valid", () => {
    const decoded = decode({}, now - 2 * day);
    assert.equal(decoded.kind, "problems");
    assert.match(decoded.problems.join(), /crt is not valid before .* \d\d:\d\d.* check the clock/);
  });

  it("detects a key that does not match the certificate", async () => {
    const other = await authority.issueClient(subject, currentValidity);
    const decoded = decode({ key: base64(other.talosPrivateKey) });
    assert.equal(decoded.kind, "problems");
    assert.match(decoded.problems.join(), /key does not match/);
  });

  it("refuses a post-quantum key by name", () => {
    const { privateKey } = generateKeyPairSync("ml-dsa-65");
    const decoded = decode({ key: base64(privateKey.export({ type: "pkcs8", format: "pem" })) });
    assert.equal(decoded.kind, "problems");
    assert.match(decoded.problems.join(), /ML-DSA.*--with-pqc=false/);
  });

  it("reports all invalid fields without quoting them", () => {
    const decoded = decode({ ca: "!", crt: base64("secret text"), key: base64("secret text") });
    assert.deepEqual(decoded, {
      kind: "problems",
      problems: [
        "ca is not a base64-encoded PEM certificate",
        "crt is not a base64-encoded PEM certificate",
        "key is not a base64-encoded PEM private key",
      ],
    });
  });
});

describe("authorityOf", () => {
  it("distinguishes CAs with the same name", async () => {
    const one = { ca: (await talosAuthority()).certificate };
    const other = { ca: (await talosAuthority()).certificate };
    assert.match(authorityOf(one), /^[0-9a-f]{64}$/);
    assert.equal(authorityOf(one), authorityOf({ ...one }));
    assert.notEqual(authorityOf(one), authorityOf(other));
  });
});
