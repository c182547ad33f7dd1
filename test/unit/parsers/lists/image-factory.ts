import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import {
  bearerToken,
  imageFactory,
  imageRegistry,
  manifestRequest,
} from "../../../../provider/adapters/image-factory/image-factory";
import { sendRequest, statusError } from "../../../../provider/adapters/system/http";
import { schematicExtensions } from "../../../../provider/adapters/image-factory/check-schematic-changes";
import { type Parser, readsJson, readsText, readsYaml } from "../parser";

let queued: readonly FakeResponse[] = [];
const options = { clock: { sleep: () => Promise.resolve() }, mirrors: {}, transport };
const host = "factory.talos.dev";

interface FakeResponse {
  readonly status: number;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Runs `work` while every server returns these responses, and then repeats the last. */
function withResponses<T>(responses: readonly FakeResponse[], work: () => Promise<T>): Promise<T> {
  queued = responses;
  return work();
}

function transport(): Promise<IncomingMessage> {
  const { status, text, headers = {} } = queued[0] ?? { status: 404, text: "" };
  if (queued.length > 1) queued = queued.slice(1);
  const response = Object.assign(Readable.from([Buffer.from(text)]), {
    statusCode: status,
    headers,
  });
  return Promise.resolve(response as IncomingMessage);
}

const withResponse = <T>(text: string, work: () => Promise<T>): Promise<T> =>
  withResponses([{ status: 200, text }], work);

const factory = imageFactory(options);

export const imageFactoryParsers = (): readonly Parser[] => [
  readsJson("versions", [["v1.13.0", "v1.12.0"]], (text) =>
    withResponse(text, () => factory.versions(host)),
  ),
  readsJson("extensions", [[{ name: "siderolabs/zfs", ref: "a", digest: "b" }]], (text) =>
    withResponse(text, () => factory.extensions(host, "1.13.0")),
  ),
  readsJson("createSchematic", [{ id: "ab".repeat(32) }], (text) =>
    withResponse(text, () => factory.createSchematic(host, "customization: {}\n")),
  ),
  readsYaml(
    "schematicExtensions",
    ["customization:\n  systemExtensions:\n    officialExtensions:\n      - siderolabs/zfs\n"],
    (text) =>
      withResponse(text, async () =>
        schematicExtensions((await factory.schematic(host, "a")) ?? ""),
      ),
  ),
  readsText(
    "bearerToken",
    [
      'Bearer realm="https://auth.docker.io/token",service="registry.docker.io",scope="repository:a:pull"',
    ],
    (text) => {
      const refused = { status: 401, text: "", headers: { "www-authenticate": text } };
      return withResponses([refused, { status: 200, text: '{"token":"a"}' }], async () =>
        bearerToken(
          await sendRequest({ method: "GET", url: new URL("https://ghcr.io/v2/") }, options),
          options,
        ),
      );
    },
  ),
  readsJson("tokenIn", [{ token: "a", access_token: "b" }], (text) => {
    const refused = {
      status: 401,
      text: "",
      headers: { "www-authenticate": 'Bearer realm="/a"' },
    };
    return withResponses([refused, { status: 200, text }], async () =>
      bearerToken(
        await sendRequest({ method: "GET", url: new URL("https://ghcr.io/v2/") }, options),
        options,
      ),
    );
  }),
  readsText("sendRequest", ["https://ghcr.io/v2/", "/v2/b", "//cdn/a"], (text) => {
    const moved = { status: 307, text, headers: { location: text } };
    const busy = { status: 503, text, headers: { "retry-after": text } };
    return withResponses([moved, busy, { status: 200, text }], () =>
      imageRegistry(options).exists("ghcr.io/siderolabs/installer:v1.13.0"),
    );
  }),
  readsText(
    "manifestRequest",
    ["ghcr.io/siderolabs/installer:v1.13.0", "nginx", "127.0.0.1:5000/a@sha256:" + "ab".repeat(32)],
    (text) => manifestRequest(text, options)?.url.href,
  ),
  readsText(
    "statusError",
    ["invalid schematic: field customisation not found", "<html>"],
    (text) => statusError({ status: 400, headers: {}, url: new URL("https://a.b"), text }).message,
  ),
];
