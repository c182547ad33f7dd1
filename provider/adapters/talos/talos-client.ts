import { gunzipSync } from "node:zlib";
import { type CallOptions, type Client, Metadata } from "@grpc/grpc-js";
import { extract } from "tar-stream";
import { PortError, timeOfDay } from "../../ports";
import { renewable, type RequestLimiter } from "../../ports/requests";
import { type Connection, type ConnectionOptions, openConnections } from "./connections";
import type { ResourceKind } from "./facts";
import * as messages from "./messages";
import { toPortError } from "./port-error";
import type { Endpoint, TalosAccess } from "./talosconfig";
import { decode, encode, type Fields, type Message, type Request } from "./wire-format";

export interface TalosClientOptions extends ConnectionOptions {
  /** Longest time of one call, in milliseconds. */
  readonly callTimeoutMs: number;
  /** Every call waits here for its turn; its deadlines begin after that. */
  readonly limiter: RequestLimiter;
  /** Reads the talosconfig again, for a run that outlives it; by default the first one is all there is. */
  readonly renew?: (() => Promise<TalosAccess>) | undefined;
}

/** A node's address for apid to forward to, an endpoint itself, or whichever endpoint answers. */
export type Target = { readonly node: string } | { readonly endpoint: Endpoint } | "any";

/** The calls of the Talos API that we use, unparsed. Every one throws PortError. */
export interface TalosClient {
  version(target: Target): Promise<messages.Version>;
  services(target: Target): Promise<messages.ServiceList>;
  etcdStatus(target: Target): Promise<messages.EtcdStatus>;
  /** As the local member sees it. */
  etcdMembers(target: Target): Promise<messages.EtcdMembers>;
  etcdAlarms(target: Target): Promise<messages.EtcdAlarms>;
  readFile(target: Target, path: string): Promise<string>;
  /** Of containerd's namespace of the system. */
  images(target: Target): Promise<readonly messages.Image[]>;
  kubeconfig(): Promise<string>;
  resource(target: Target, kind: ResourceKind, id: string): Promise<messages.Resource>;
  resources(target: Target, kind: ResourceKind): Promise<readonly messages.Resource[]>;
  close(): void;
}

/** Loads gRPC, so import it where a cluster is really asked. */
export function talosClient(access: TalosAccess, options: TalosClientOptions): TalosClient {
  const first = openConnections(access, options);
  const opened = [first];
  let isClosed = false;
  const { renew } = options;
  const onConnections = renewable(first, {
    isRefused,
    renew:
      renew &&
      (async () => {
        const again = openConnections(await renew(), options);
        opened.push(again);
        if (isClosed) again.close();
        return again;
      }),
  });

  const ask: Ask = (target, question) => {
    const send = ({ client }: Connection) =>
      answersTo(question, client, metadataFor(target), {
        deadline: timeOfDay(options.clock) + options.callTimeoutMs,
      });
    return onConnections(async (connections) => {
      try {
        return await options.limiter(() =>
          isEndpoint(target) ? connections.on(target.endpoint, send) : connections.onAny(send),
        );
      } catch (error) {
        throw toPortError(error, `${question.name}${describe(target)}`);
      }
    });
  };

  return {
    ...machineCalls(ask),
    ...resourceCalls(ask),
    close: () => {
      // Calls that were under way when another was refused end on the connection on which they began.
      isClosed = true;
      for (const each of opened) each.close();
    },
  };
}

/** What a role may not do is "not authorized", and no new credential of the same role would change that. */
function isRefused(error: unknown): boolean {
  return (
    error instanceof PortError &&
    error.kind === "not-permitted" &&
    /certificate|expired|x509|ssl alert|unauthenticated/i.test(error.message)
  );
}

/** A call, and what is read of its answers. */
interface Question<Answer extends Fields> {
  /** As its failure calls it. */
  readonly name: string;
  readonly path: string;
  readonly request?: Request;
  readonly answer: Answer;
}

type Ask = <Answer extends Fields>(
  target: Target,
  question: Question<Answer>,
) => Promise<Message<Answer>[]>;

/** Takes every answer as a stream: a single one is a stream of one message. */
function answersTo<Answer extends Fields>(
  { path, request = [], answer }: Question<Answer>,
  client: Client,
  metadata: Metadata,
  options: CallOptions,
): Promise<Message<Answer>[]> {
  const read = (bytes: Buffer): Message<Answer> => decode(answer, bytes);
  return new Promise((resolve, reject) => {
    const answers: Message<Answer>[] = [];
    client
      .makeServerStreamRequest(path, encode, read, request, metadata, options)
      .on("data", (message: Message<Answer>) => answers.push(message))
      .on("error", reject)
      .on("end", () => {
        resolve(answers);
      });
  });
}

function machineCalls(ask: Ask) {
  const path = (method: string): string => `/machine.MachineService/${method}`;
  const askNode = async <Answer extends Fields>(
    target: Target,
    name: string,
    answer: Answer,
    request: Request = [],
  ): Promise<Message<Answer>> => {
    const question = { name, path: path(name), request, answer: messages.ofEachNode(answer) };
    const [reply] = await ask(target, question);
    return present(reply?.messages[0], name);
  };
  return {
    version: (target) => askNode(target, "Version", messages.version),
    services: (target) => askNode(target, "ServiceList", messages.serviceList),
    etcdStatus: (target) => askNode(target, "EtcdStatus", messages.etcdStatus),
    etcdMembers: (target) => {
      const queryLocal = 1;
      return askNode(target, "EtcdMemberList", messages.etcdMembers, [queryLocal]);
    },
    etcdAlarms: (target) => askNode(target, "EtcdAlarmList", messages.etcdAlarms),
    readFile: async (target, file) => {
      const question = { name: `Read ${file}`, path: path("Read"), request: [file] };
      const parts = await ask(target, { ...question, answer: messages.data });
      return Buffer.concat(parts.map(({ bytes }) => bytes)).toString("utf8");
    },
    images: (target) => {
      // common.ContainerdNamespace, NS_SYSTEM
      const request = [1];
      const question = { name: "ImageList", path: path("ImageList"), request };
      return ask(target, { ...question, answer: messages.image });
    },
    kubeconfig: async () => {
      const name = "Kubeconfig";
      const parts = await ask("any", { name, path: path(name), answer: messages.data });
      return readKubeconfigArchive(parts.map(({ bytes }) => bytes)).catch((error: unknown) => {
        throw toPortError(error, name);
      });
    },
  } satisfies Partial<TalosClient>;
}

function resourceCalls(ask: Ask) {
  const answer = messages.resourceAnswer;
  return {
    resource: async (target, { namespace, type }, id) => {
      const request = [namespace, type, id];
      const question = { name: `Get ${type}`, path: "/cosi.resource.State/Get", request, answer };
      const [reply] = await ask(target, question);
      return present(reply?.resource, type);
    },
    resources: async (target, { namespace, type }) => {
      const request = [namespace, type];
      const question = { name: `List ${type}`, path: "/cosi.resource.State/List", request, answer };
      const replies = await ask(target, question);
      return replies.map(({ resource }) => present(resource, type));
    },
  } satisfies Partial<TalosClient>;
}

/** apid forwards a call with the metadata `node` one to one and unchanged (v1.13 internal/app/apid/pkg/director). */
function metadataFor(target: Target): Metadata {
  const metadata = new Metadata();
  if (target !== "any" && "node" in target) metadata.set("node", target.node);
  return metadata;
}

function isEndpoint(target: Target): target is { readonly endpoint: Endpoint } {
  return target !== "any" && "endpoint" in target;
}

function describe(target: Target): string {
  if (target === "any") return "";
  return isEndpoint(target) ? ` of endpoint ${target.endpoint.text}` : ` of node ${target.node}`;
}

function present<Value>(value: Value | undefined, name: string): Value {
  if (value !== undefined) return value;
  throw new PortError({ kind: "other", message: `${name}: the answer is empty` });
}

const blockBytes = 512;
const longestArchiveBytes = 16 * 1024 * 1024;

/**
 * The one file of the .tar.gz in which Talos hands out a kubeconfig. Talos does not close its tar writer, so that the
 * padding and the end marker are missing (v1.13 v1alpha1_server.go, Kubeconfig); both are added before reading.
 */
export async function readKubeconfigArchive(chunks: readonly Uint8Array[]): Promise<string> {
  const tar = gunzipSync(Buffer.concat(chunks), { maxOutputLength: longestArchiveBytes });
  const padding = Buffer.alloc(
    2 * blockBytes + ((blockBytes - (tar.length % blockBytes)) % blockBytes),
  );
  const reader = extract();
  reader.end(Buffer.concat([tar, padding]));
  for await (const entry of reader) {
    const parts: Uint8Array[] = [];
    for await (const part of entry) parts.push(part as Uint8Array);
    return Buffer.concat(parts).toString("utf8");
  }
  throw new Error("the archive holds no file");
}
