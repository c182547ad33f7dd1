import { connect, checkServerIdentity } from "node:tls";
import { type Endpoint, isAddress, type TalosAccess } from "./talosconfig";

/** As OpenSSL words them; others speak of something else. */
const certificateAlert =
  /alert (?:(?:bad|unsupported) certificate|certificate [a-z]+|unknown ca|access denied)/i;

/**
 * Why an endpoint rejects our client certificate; undefined where it does not, or not within the time, in
 * milliseconds. In TLS 1.3 the refusal comes after the handshake, and gRPC says only "Failed to connect". `way` is
 * where to connect, such as a bridge through a proxy.
 */
export function refusedCertificate(
  access: TalosAccess,
  endpoint: Endpoint,
  timeoutMs: number,
  way = endpoint,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    let isSecure = false;
    const socket = connect({
      host: way.host,
      port: way.port,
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
    socket.on("secureConnect", () => {
      isSecure = true;
    });
    // The first thing that a satisfied HTTP/2 server sends are its settings.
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
