import {
  create,
  type DescMessage,
  type DescMethod,
  type DescMethodServerStreaming,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import type { CallOptions, Client, Metadata, MethodDefinition } from "@grpc/grpc-js";

/** Serializes a message. */
export function encode<Schema extends DescMessage>(
  schema: Schema,
  message: MessageInitShape<Schema>,
): Buffer {
  return Buffer.from(toBinary(schema, create(schema, message)));
}

type Definition = Readonly<Record<string, MethodDefinition<unknown, unknown>>>;

/** Converts a service descriptor to a grpc-js service definition. */
export function definitionOf({ typeName, methods }: DescService): Definition {
  return Object.fromEntries(
    methods.map((method) => [
      method.localName,
      {
        path: `/${typeName}/${method.name}`,
        requestStream: ["client_streaming", "bidi_streaming"].includes(method.methodKind),
        responseStream: ["server_streaming", "bidi_streaming"].includes(method.methodKind),
        ...codecs("request", method.input),
        ...codecs("response", method.output),
      } as MethodDefinition<unknown, unknown>,
    ]),
  );
}

function codecs(side: "request" | "response", schema: DescMessage): object {
  return {
    [`${side}Serialize`]: (message: Readonly<Record<string, unknown>>) => encode(schema, message),
    [`${side}Deserialize`]: (bytes: Uint8Array) => fromBinary(schema, bytes),
  };
}

/**
 * Promise-based calls of a service. A server-streaming call resolves with all messages when the stream ends. All
 * reject with gRPC's ServiceError.
 */
export type Calls<Service extends DescService> = {
  readonly [Name in keyof Service["method"]]: (
    request: MessageInitShape<Service["method"][Name]["input"]>,
    metadata: Metadata,
    options?: CallOptions,
  ) => Promise<Result<Service["method"][Name]>>;
};

type Result<Method extends DescMethod> = Method extends DescMethodServerStreaming
  ? MessageShape<Method["output"]>[]
  : MessageShape<Method["output"]>;

export function callsOf<Service extends DescService>(
  client: Client,
  service: Service,
): Calls<Service> {
  const calls = Object.entries(definitionOf(service)).map(([name, method]) => [
    name,
    (request: unknown, metadata: Metadata, options: CallOptions = {}) =>
      call(client, method, { request, metadata, options }),
  ]);
  return Object.fromEntries(calls) as Calls<Service>;
}

function call(
  client: Client,
  { path, requestSerialize, responseDeserialize, responseStream }: Definition[string],
  { request, metadata, options }: { request: unknown; metadata: Metadata; options: CallOptions },
): Promise<unknown> {
  const codec = [path, requestSerialize, responseDeserialize] as const;
  return new Promise((resolve, reject) => {
    if (!responseStream) {
      client.makeUnaryRequest(...codec, request, metadata, options, (error, reply) => {
        if (error === null) resolve(reply);
        else reject(error);
      });
      return;
    }
    const messages: unknown[] = [];
    client
      .makeServerStreamRequest(...codec, request, metadata, options)
      .on("data", (message: unknown) => messages.push(message))
      .on("error", reject)
      .on("end", () => {
        resolve(messages);
      });
  });
}
