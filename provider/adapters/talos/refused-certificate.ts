import { connect, checkServerIdentity } from "node:tls";
import { type Endpoint, isAddress, type TalosAccess } from "./talosconfig";

/** OpenSSL's names for the TLS alerts that concern certificates. */
const certificateAlert =
  /alert (?:(?:bad|unsupported) certificate|certificate [a-z]+|unknown ca|access denied)/i;

/**
 * Why an endpoint rejects the client certificate, or undefined if it does not do so within the timeout. In TLS 1.3 the
 * rejection arrives after the handshake, and gRPC only reports "Failed to connect". `route` is the address to connect
 * to, such as a bridge through a proxy.
 */
export function refusedCertificate(
  access: TalosAccess,
  endpoint: Endpoint,
  timeoutMs: number,
  route = endpoint,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    let isSecure = false;
    const socket = connect({
      host: route.host,
      port: route.port,
      ...(isAddress(endpoint) ? {} : { servername: endpoint.host }),
      ca: access.ca,
      cert: access.certificate,
      key: access.key,
      ALPNProtocols: ["h2"],
      checkServerIdentity: (_name, certificate) => checkServerIdentity(endpoint.host, certificate),
      timeout: timeoutMs,
    });
    const end = (reason: string | undefined): void => {
      socket.destroy();
      resolve(reason);
    };
    socket.on("secureConnect", () => (isSecure = true));
    // An HTTP/2 server that accepts the client sends its SETTINGS frame first.
    socket.on("data", () => {
      end(undefined);
    });
    socket.on("timeout", () => {
      end(undefined);
    });
    socket.on("error", (error: Error) => {
      const alert = certificateAlert.exec(error.message)?.[0];
      end(alert === undefined ? undefined : `it rejects the client certificate (${alert})`);
    });
    socket.on("close", () => {
      end(isSecure ? "it rejects the client certificate" : undefined);
    });
  });
}
