import { stringify } from "yaml";
import {
  nameAt,
  parseLocation,
  parseStore,
  storeAround,
  textOf,
} from "../../../../cli/backup/restore/location";
import { parsePlan } from "../../../../cli/backup/recover/plan";
import { readGivenKeys } from "../../../../cli/backup/identities";
import { openCipher } from "../../../../provider/backup/encryption/age";
import { describeFailure } from "../../../../provider/backup/snapshot/take-snapshot";
import {
  baseOfLocation,
  isStoredName,
  manifestSuffix,
  safeName,
} from "../../../../provider/backup/file-names";
import { manifestText, parseManifest } from "../../../../provider/backup/manifest";
import { readBackups, readManifest } from "../../../../provider/backup/archive/read-backups";
import { orphansAmong } from "../../../../provider/backup/archive/retain-backups";
import type { Cipher } from "../../../../provider/backup/ports";
import { failureFacts } from "../../../../provider/backup/stores/explain-s3-failure";
import { readBackupConfig } from "../../../../cli/backup/backup-config";
import { readScheduleSettings } from "../../../../components/backup-schedule/schedule-settings";
import { scheduleObjects } from "../../../../components/backup-schedule/schedule-objects";
import { observeForBackup } from "../../../../provider/observe/observe-for-backup";
import { restorableCluster } from "../../../simulation/restores/simulated-restore";
import { buildManifest } from "../../../support/manifest-builder";
import { allArguments, minimalArguments } from "../../components/support/schedule-arguments";
import {
  type Parser,
  readsBytes,
  readsJson,
  readsText,
  readsValue,
  readsYaml,
  type Samples,
} from "../parser";
import { endOf } from "./talosctl";

/** Reads a manifest with this text. All files that it names exist. */
async function backupOfStore(text: string): Promise<unknown> {
  const read = () =>
    (async function* () {
      yield await Promise.resolve(Buffer.from(text));
    })();
  const named = parseManifest(text);
  const base = named?.snapshot.name.replace(/\.snapshot$/, "") ?? "a";
  const names = [`${base}${manifestSuffix}`, `${base}.snapshot`];
  const list = () => Promise.resolve(names.map((name) => ({ name, size: 65_568, modified: 0 })));
  const store = { read, list } as never;
  return [await readManifest(store, "a"), await readBackups(store, undefined)];
}

let opened: Promise<Cipher> | undefined;
const sealing = (): Promise<Cipher> => (opened ??= openCipher());

const access = { endpoint: undefined, region: undefined, pathStyle: false, directory: "/srv" };

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(bytes);
}

const given = (flag: string) => ({
  texts: new Map([[flag, "a"]]),
  lists: new Map<string, readonly string[]>(),
  switches: new Set<string>(),
  positional: undefined,
});

const fileWith = (text: string) => ({ readText: () => Promise.resolve(text) });

export const backupParsers = ({ sealed }: Samples): readonly Parser[] => [
  ...storeParsers,
  ...sealingParsers(sealed),
  readsJson("parsePlan", [JSON.parse(JSON.stringify(restorableCluster().planNow()))], parsePlan),
  readsText(
    "describeFailure",
    ["error: rpc error: code = Unavailable desc = a\n", "open /srv/a: permission denied\n"],
    (text) => describeFailure(endOf({ stderr: text })),
  ),
];

const storeParsers: readonly Parser[] = [
  readsJson("parseManifest", [JSON.parse(manifestText(buildManifest()))], backupOfStore),
  readsText(
    "baseOfLocation",
    [
      `a${".".repeat(40_000)}b`,
      "/srv/demo-4711-20261123T013000Z.snapshot",
      "s3://bucket/a/b.snapshot.age",
    ],
    (text) => [baseOfLocation(text), safeName(text), isStoredName(text)],
  ),
  readsText(
    "orphansAmong",
    [
      "demo-4711-20261123T013000Z.snapshot.age",
      "demo-4711-20261123T013000Z.cp-1.machine-configuration.yaml",
    ],
    (name) =>
      orphansAmong([{ name, modified: 0 }], { clusterName: "demo", now: 1_795_428_000_000 }),
  ),
  readsText(
    "parseLocation",
    ["s3://bucket/a/b.snapshot", "https://example.org/b.snapshot?sig=x", "backups/b.snapshot"],
    (text) => {
      const location = parseLocation(text, "/srv");
      const store = parseStore(text, access);
      return location === undefined
        ? store
        : [
            nameAt(location),
            textOf(location),
            location.kind === "web" ? undefined : storeAround(location, access),
            store,
          ];
    },
  ),
  readsValue(
    "failureFacts",
    [
      {
        name: "AccessDenied",
        message: "User is not authorized to perform: s3:PutObject",
        $metadata: { httpStatusCode: 403 },
        $response: { headers: { "x-amz-bucket-region": "eu-central-1" } },
        cause: { code: "ECONNREFUSED" },
      },
      { name: "A", message: "the region 'a' is wrong; expecting 'eu-central-1'" },
    ],
    (value: object) => {
      const message = (value as { readonly message?: unknown } | null)?.message;
      const error = new Error(typeof message === "string" ? message : "");
      // The message of an Error is always a string.
      return failureFacts(Object.assign(error, value, { message: error.message }));
    },
  ),
];

const sealingParsers = ({ identity, file }: Samples["sealed"]): readonly Parser[] => [
  readsBytes("decrypt", [file], async (bytes) => {
    const by = { identities: identity, passphrase: undefined };
    let size = 0;
    for await (const chunk of (await sealing()).decrypt(once(bytes), by)) size += chunk.length;
    return size;
  }),
  readsText("identityLines", [identity], async (text) => {
    const by = { identities: text, passphrase: undefined };
    for await (const chunk of (await sealing()).decrypt(once(file), by)) return chunk.length;
    return undefined;
  }),
  readsText("readGivenKeys", ["correct horse\nmore\n"], (text) =>
    readGivenKeys(given("passphrase-file"), { directory: "/srv", files: fileWith(text) }),
  ),
];

const config = stringify({
  talosconfigPath: "/var/run/secrets/talos.dev/config",
  inCluster: true,
  backup: { directory: "/work", proof: "read", stores: [{ kind: "s3", bucket: "backups" }] },
});

/** Kubernetes sets these variables in every pod. */
const variables = { KUBERNETES_SERVICE_HOST: "10.96.0.1", KUBERNETES_SERVICE_PORT: "443" };

/** A cluster with a Node that reports this system. */
const clusterReporting = (osImage: string) => ({
  talos: {
    etcdStatus: () => Promise.reject(new Error("no etcd is asked")),
    etcdMembers: () => Promise.reject(new Error("no etcd is asked")),
    etcdAlarms: () => Promise.reject(new Error("no etcd is asked")),
  },
  kubernetes: {
    clusterUid: () => Promise.resolve("uid"),
    nodes: () =>
      Promise.resolve([
        {
          name: "worker-1",
          addresses: ["10.5.1.2"],
          role: "worker",
          osImage,
          kubeletVersion: "1.35.0",
        },
      ] as never),
  },
});

/** Parsers of a scheduled backup: the arguments of its component, and the files of its job. */
export const scheduleParsers = (): readonly Parser[] => [
  readsValue("readScheduleSettings", [minimalArguments, allArguments], (value) =>
    scheduleObjects("nightly", readScheduleSettings("nightly", value)),
  ),
  readsYaml("readBackupConfig", [config], (text) =>
    readBackupConfig("backup.yaml", {
      directory: "/srv",
      files: {
        readText: (path) => Promise.resolve(path.startsWith("/srv") ? text : "of the pod"),
      },
      variables,
    }),
  ),
  readsText("nodeOf", ["Talos (v1.13.0)", "Talos (v1.14.0-alpha.1)", "Ubuntu 24.04"], (text) =>
    observeForBackup({ ...clusterReporting(text), clock: { sleep: () => Promise.resolve() } }),
  ),
];
