import { gzipSync } from "node:zlib";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { encode } from "../../../../simulator/proto/grpc";
import { GetResponseSchema } from "../../../../simulator/proto/generated/cosi_pb";
import {
  EtcdAlarmListResponseSchema,
  EtcdMemberListResponseSchema,
  EtcdStatusResponseSchema,
  ImageListResponseSchema,
  ServiceListResponseSchema,
  VersionResponseSchema,
} from "../../../../simulator/proto/generated/machine_pb";
import { configurationReader } from "../../../../provider/observe/configuration-reader";
import { documentReader } from "../../../../provider/observe/read-documents";
import { readExtensions, readSchematic } from "../../../../provider/observe/build-node";
import {
  readKubeconfigArchive,
  type TalosClient,
} from "../../../../provider/adapters/talos/talos-client";
import { accessFacts, unwrapMachineConfiguration } from "../../../../provider/adapters/talos/facts";
import { decodeCredentials } from "../../../../provider/adapters/talos/credentials";
import {
  addressOf,
  parseEndpoint,
  parseTalosconfig,
  type TalosAccess,
} from "../../../../provider/adapters/talos/talosconfig";
import * as messages from "../../../../provider/adapters/talos/messages";
import { toPortError } from "../../../../provider/adapters/talos/port-error";
import { talosApi, talosInspection } from "../../../../provider/adapters/talos/talos-api";
import { decode, type Fields } from "../../../../provider/adapters/talos/wire-format";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { type Parser, readsBytes, readsText, readsValue, readsYaml, type Samples } from "../parser";
import { namesImage } from "../../../../provider/model/images";

const now = Date.parse("2026-11-23T10:00:00Z");

/** A cluster in which every resource has this spec. */
function resourcesWith(yaml: string) {
  const resource = {
    metadata: { id: "cp-1" },
    spec: { yamlSpec: yaml, protoSpec: Buffer.alloc(0) },
  };
  const client = {
    resource: () => Promise.resolve(resource),
    resources: () => Promise.resolve([resource]),
    readFile: () => Promise.resolve(yaml),
  } as unknown as TalosClient;
  const options = {
    clock: systemClock,
    client: { client: () => Promise.resolve(client), close: () => undefined },
  };
  const access = { endpoints: [] } as unknown as TalosAccess;
  return { api: talosApi(access, options), inspection: talosInspection(access, options) };
}

const { ofEachNode } = messages;

/** Decodes a gRPC message as the client does, then reads it. */
function readsMessage<Schema extends DescMessage>(
  name: string,
  schema: Schema,
  read: {
    readonly fields: Fields;
    readonly examples: readonly MessageInitShape<Schema>[];
    readonly facts: (client: TalosClient) => unknown;
  },
): Parser {
  const bytes = read.examples.map((example) => encode(schema, example));
  return readsBytes(name, bytes, (input) => {
    const first = (): Promise<never> => {
      const decoded = decodedBy(() => decode(read.fields, input)) as {
        messages?: unknown[];
      };
      const [message] = decoded.messages ?? [decoded];
      if (message !== undefined) return Promise.resolve(message as never);
      return Promise.reject(toPortError(new Error("empty"), "call"));
    };
    const refused = async (): Promise<never> => first();
    const client = { version: refused, services: refused, etcdStatus: refused };
    const rest = { etcdMembers: refused, etcdAlarms: refused, resource: refused };
    const images = async (): Promise<never[]> => [await refused()];
    return read.facts({ ...client, ...rest, images } as unknown as TalosClient);
  });
}

/** gRPC turns every error of a decoder into a failed call (grpc-js client-interceptors.js). */
function decodedBy(decode: () => unknown): unknown {
  try {
    return decode();
  } catch (error) {
    throw toPortError(error, "call");
  }
}

const options = (client: TalosClient) => ({
  clock: systemClock,
  client: { client: () => Promise.resolve(client), close: () => undefined },
});

const apiOver = (client: TalosClient) =>
  talosApi({ endpoints: [] } as unknown as TalosAccess, options(client));

const specs = {
  members: ["addresses:\n  - 10.5.0.2\nhostname: cp-1\nmachineType: controlplane\n"],
  status: [
    "stage: running\nstatus:\n  ready: true\n  unmetConditions:\n    - name: a\n      reason: b\n",
  ],
  extensions: [
    "metadata:\n  name: schematic\n  version: 3765\n  author: Image Factory (https://factory.talos.dev)\n",
  ],
  diagnostics: ["message: overlap\ndetails:\n  - 10.0.0.0/8\n"],
  volumes: ["partition_label: BOOT\nsize: 1048576000\n"],
  manifests: [
    "- apiVersion: v1\n  kind: Secret\n  metadata:\n    name: a\n    namespace: b\n  data:\n    token: eA==\n- apiVersion: apps/v1\n  kind: DaemonSet\n  metadata:\n    name: flannel\n",
  ],
};

const configurations = [
  "version: v1alpha1\nmachine:\n  type: controlplane\n  install:\n    image: ghcr.io/siderolabs/installer:v1.12.0\n    extraKernelArgs:\n      - a=b\n    extensions: []\n  kubelet:\n    image: ghcr.io/siderolabs/kubelet:v1.34.1\n    extraArgs:\n      feature-gates: A=true,B=false\ncluster:\n  apiServer:\n    image: registry.k8s.io/kube-apiserver:v1.34.1\n    extraArgs:\n      enable-admission-plugins: NodeRestriction\n---\napiVersion: v1alpha1\nkind: UnattendedInstallConfig\ninstaller:\n  image: a/b:v1\n",
];

const base64 = (text: string): string => Buffer.from(text).toString("base64");

const talosconfigOf = ({ certificate, key }: Samples): string =>
  `context: prod\ncontexts:\n  prod:\n    endpoints:\n      - 10.5.0.2\n    target: cp-2:50000\n    ca: ${base64(certificate)}\n    crt: ${base64(certificate)}\n    key: ${base64(key)}\n  omni:\n    endpoints: [https://a]\n    auth:\n      siderov1:\n        identity: a\n`;

export const talosParsers = (samples: Samples): readonly Parser[] => [
  ...accessParsers(samples),
  ...resourceParsers,
  ...messageParsers,
];

const accessParsers = (samples: Samples): readonly Parser[] => [
  readsText(
    "parseEndpoint",
    ["10.5.0.2", "cp-1:50000", "[2001:db8::1]:6000", "https://talos.example.org/", "::1"],
    (text) => {
      const endpoint = parseEndpoint(text);
      return endpoint && addressOf(endpoint);
    },
  ),
  readsYaml("parseTalosconfig", [talosconfigOf(samples)], (text) => [
    parseTalosconfig(text, { now }),
    parseTalosconfig(text, { now, context: "constructor" }),
  ]),
  readsText(
    "decodeCredentials",
    [base64(samples.certificate), base64(samples.key)],
    (text) => decodeCredentials({ ca: text, crt: text, key: text }, now).kind,
  ),
  readsText("accessFacts", [samples.certificate], (text) => {
    const decoded = decodeCredentials(
      { ca: base64(text), crt: base64(text), key: base64(samples.key) },
      now,
    );
    // `accessFacts` only ever gets certificates of valid credentials.
    return decoded.kind === "credentials" ? accessFacts(decoded.credentials.certificate) : decoded;
  }),
];

const resourceParsers: readonly Parser[] = [
  readsBytes("readKubeconfigArchive", [gzipSync(archiveContent())], (bytes) =>
    readKubeconfigArchive([bytes]).catch((error: unknown) => {
      throw toPortError(error, "Kubeconfig");
    }),
  ),
  readsBytes("readKubeconfigArchive of a whole stream", [archiveContent()], (bytes) =>
    readKubeconfigArchive([gzipSync(bytes, { level: 0 })]).catch((error: unknown) => {
      throw toPortError(error, "Kubeconfig");
    }),
  ),
  readsYaml("members", specs.members, (yaml) => resourcesWith(yaml).api.members()),
  readsYaml("machineStatus", specs.status, (yaml) => resourcesWith(yaml).api.machineStatus("cp-1")),
  readsYaml("extensions", specs.extensions, async (yaml) => {
    const extensions = await resourcesWith(yaml).api.extensions("cp-1");
    return [readSchematic(extensions), readExtensions(extensions)];
  }),
  readsYaml("diagnostics", specs.diagnostics, (yaml) =>
    resourcesWith(yaml).api.diagnostics("cp-1"),
  ),
  readsYaml("volumes", specs.volumes, (yaml) => resourcesWith(yaml).inspection.volumes("cp-1")),
  readsYaml("manifests", specs.manifests, (yaml) => resourcesWith(yaml).inspection.manifests()),
  readsYaml(
    "unwrapMachineConfiguration",
    [
      "|\n    version: v1alpha1\n    machine:\n      type: worker\n",
      '"version: v1alpha1\\n"\n',
      ...configurations,
    ],
    unwrapMachineConfiguration,
  ),
  readsYaml("configurationReader", configurations, (text) =>
    configurationReader({ machineConfiguration: () => Promise.resolve(text) })(text),
  ),
  readsYaml("documentReader", configurations, (text) => documentReader()(text)),
];

const messageParsers: readonly Parser[] = [
  readsMessage("versionFacts", VersionResponseSchema, {
    fields: ofEachNode(messages.version),
    examples: [
      {
        messages: [{ version: { tag: "v1.13.0" }, platform: { name: "metal", mode: "metal" } }],
      },
    ],
    facts: (client) => apiOver(client).version("cp-1"),
  }),
  readsMessage("serviceFacts", ServiceListResponseSchema, {
    fields: ofEachNode(messages.serviceList),
    examples: [
      {
        messages: [{ services: [{ id: "etcd", state: "Running", health: { healthy: true } }] }],
      },
    ],
    facts: (client) => apiOver(client).services("cp-1"),
  }),
  readsMessage("etcdStatusFacts", EtcdStatusResponseSchema, {
    fields: ofEachNode(messages.etcdStatus),
    examples: [
      {
        messages: [{ memberStatus: { memberId: 7n, leader: 7n, raftIndex: 12n, errors: ["a"] } }],
      },
    ],
    facts: (client) => apiOver(client).etcdStatus("cp-1"),
  }),
  readsMessage("etcdMemberFacts", EtcdMemberListResponseSchema, {
    fields: ofEachNode(messages.etcdMembers),
    examples: [
      {
        messages: [
          { members: [{ id: 7n, hostname: "cp-1", peerUrls: ["https://10.5.0.2:2380"] }] },
        ],
      },
    ],
    facts: (client) => apiOver(client).etcdMembers("cp-1"),
  }),
  readsMessage("systemImages", ImageListResponseSchema, {
    fields: messages.image,
    examples: [{ name: "ghcr.io/siderolabs/installer:v1.13.0" }],
    facts: async (client) =>
      namesImage(await apiOver(client).systemImages("cp-1"), "ghcr.io/siderolabs/installer:v1"),
  }),
  readsMessage("alarmLines", EtcdAlarmListResponseSchema, {
    fields: ofEachNode(messages.etcdAlarms),
    examples: [
      {
        messages: [{ memberAlarms: [{ memberId: 7n, alarm: 1 }] }],
      },
    ],
    facts: (client) => apiOver(client).etcdAlarms("cp-1"),
  }),
  readsMessage("resource", GetResponseSchema, {
    fields: messages.resourceResponse,
    examples: [
      {
        resource: { metadata: { id: "machine" }, spec: { yamlSpec: specs.status[0] ?? "" } },
      },
    ],
    facts: (client) => apiOver(client).machineStatus("cp-1"),
  }),
  readsValue(
    "toPortError",
    [
      {
        code: 14,
        details: "No connection established. Last error: a (2026-01-01T). Resolution note: ",
      },
    ],
    (value: object) => {
      const error = new Error("a");
      for (const [key, part] of Object.entries(typeof value === "object" ? { ...value } : {}))
        Object.defineProperty(error, key, { value: part });
      return toPortError(error, "c");
    },
  ),
];

/** Uncompressed, so that mutations hit the archive itself. */
function archiveContent(): Buffer {
  const header = Buffer.alloc(512);
  const text = Buffer.from("apiVersion: v1\nkind: Config\n");
  header.write("kubeconfig", 0);
  header.write("0000644\0" + "0000000\0" + "0000000\0", 100);
  header.write(`${text.length.toString(8).padStart(11, "0")} 00000000000 `, 124);
  header.write("        0", 148);
  header.write("ustar\0" + "00", 257);
  const sum = header.reduce((all, byte) => all + byte, 0);
  header.write(`${sum.toString(8).padStart(6, "0")}\0 `, 148);
  return Buffer.concat([header, text, Buffer.alloc(512 - text.length)]);
}
