import { createCertificateAuthority } from "../../../../../simulator/pki/certificate-authority";
import { renderTalosconfig } from "../../../../../simulator/pki/access";

const validity = {
  notBefore: new Date("2026-01-01T00:00:00Z"),
  notAfter: new Date("2036-01-01T00:00:00Z"),
};

/** A talosconfig with the context `demo`, valid from 2026 to 2036. */
export async function talosconfigText(endpoint = "cp-1.invalid"): Promise<string> {
  const authority = await createCertificateAuthority("talos", validity);
  const subject = { commonName: undefined, organizations: ["os:admin"] };
  return renderTalosconfig({
    context: "demo",
    endpoints: [endpoint],
    authority: authority.certificate,
    client: await authority.issueClient(subject, validity),
  });
}
