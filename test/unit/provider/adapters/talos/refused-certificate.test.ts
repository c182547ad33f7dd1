import assert from "node:assert/strict";
import { createServer } from "node:net";
import { parseEndpoint } from "../../../../../provider/adapters/talos/talosconfig";
import { refusedCertificate } from "../../../../../provider/adapters/talos/refused-certificate";
import type { CertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { assertLike } from "../../../../support/assert-like";
import { accessTo, type FakeApid, startApid, talosAuthority } from "./fake-apid";

describe("refusedCertificate", () => {
  let authority: CertificateAuthority;
  let apid: FakeApid;
  before(async () => {
    authority = await talosAuthority();
    apid = await startApid({ authority });
  });
  after(() => {
    apid.stop();
  });
  const untrustedAccess = async () => ({
    ...(await accessTo(await talosAuthority(), [apid.endpoint])),
    ca: authority.certificate,
  });

  it("detects a client certificate from an unknown CA", async () => {
    const reason = await refusedCertificate(await untrustedAccess(), apid.endpoint, 60_000);
    assert.match(reason ?? "", /rejects the client certificate/);
  });

  it("includes the server's TLS alert", async () => {
    // In TLS 1.3, OpenSSL sends the alert for a missing certificate after the handshake.
    const without = { ...(await accessTo(authority, [apid.endpoint])), certificate: "", key: "" };
    const reason = await refusedCertificate(without, apid.endpoint, 60_000);
    assertLike(reason, "… client certificate (alert certificate required)");
  });

  it("returns undefined if the endpoint accepts the client, is silent or down, or is itself untrusted", async () => {
    const access = await accessTo(authority, [apid.endpoint]);
    assert.equal(await refusedCertificate(access, apid.endpoint, 60_000), undefined);
    const silent = createServer();
    const endpoint = await listening(silent);
    assert.equal(await refusedCertificate(access, endpoint, 50), undefined);
    silent.close();
    assert.equal(await refusedCertificate(access, { ...endpoint, port: 1 }, 60_000), undefined);
    const other = await accessTo(await talosAuthority(), [apid.endpoint]);
    assert.equal(await refusedCertificate(other, apid.endpoint, 60_000), undefined);
  });
});

interface Listener {
  listen(port: number, host: string, done: () => void): unknown;
  address(): unknown;
}

async function listening(server: Listener) {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const endpoint = parseEndpoint(`127.0.0.1:${String(port)}`);
  assert.ok(endpoint);
  return endpoint;
}
