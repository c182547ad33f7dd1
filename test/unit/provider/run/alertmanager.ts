import { randomUUID } from "node:crypto";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";

interface Silence {
  readonly id: string;
  readonly startsAt: string;
  readonly endsAt: string;
  readonly matchers: unknown;
}

export interface Alertmanager {
  readonly url: string;
  readonly silences: Map<string, Silence>;
  readonly stop: () => Promise<void>;
}

/**
 * A fake Alertmanager on loopback that follows the real rules (silence/silence.go: Set, canUpdate): a silence with the
 * same start is extended, with another start it is replaced, and an unknown one is refused.
 */
export async function startAlertmanager(): Promise<Alertmanager> {
  const silences = new Map<string, Silence>();
  const respond = async (request: IncomingMessage): Promise<readonly [number, unknown]> => {
    const [, id = ""] = /^\/api\/v2\/silence\/(.+)$/.exec(request.url ?? "") ?? [];
    const known = silences.get(id);
    const now = new Date().toISOString();
    if (request.method === "GET") return known === undefined ? [404, ""] : [200, known];
    if (request.method === "DELETE") {
      if (known === undefined) return [404, ""];
      silences.set(id, { ...known, endsAt: now });
      return [200, ""];
    }
    const posted = JSON.parse(await textOf(request)) as Silence;
    const former = silences.get(posted.id);
    if (posted.id && former === undefined) return [404, "silence not found"];
    if (former !== undefined && former.startsAt === posted.startsAt && former.endsAt > now) {
      silences.set(former.id, posted);
      return [200, { silenceID: former.id }];
    }
    if (former !== undefined) silences.set(former.id, { ...former, endsAt: now });
    const silence = { ...posted, id: randomUUID(), startsAt: now };
    silences.set(silence.id, silence);
    return [200, { silenceID: silence.id }];
  };
  const server = createServer((request, response) => {
    void respond(request).then(([status, body]) => {
      response.writeHead(status, { "content-type": "application/json" });
      response.end(JSON.stringify(body));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    silences,
    stop: () =>
      new Promise((resolve) => {
        server.closeAllConnections();
        server.close(() => {
          resolve();
        });
      }),
  };
}

async function textOf(request: IncomingMessage): Promise<string> {
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(part as Buffer);
  return Buffer.concat(parts).toString("utf8");
}
