import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  bucketOfStack,
  findRecoveryNodes,
  findRecoveryWorkers,
  inspectSnapshot,
  originOf,
} from "../../../../../cli/backup/restore/recovery";
import type { DiscoveredMember } from "../../../../../provider/ports";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { type BackupManifest, manifestText } from "../../../../../provider/backup/manifest";
import type { S3Setting } from "../../../../../provider/model/backup-settings";
import { tempDirectory } from "../../../../support/temp-directory";
import { exampleManifest, exampleRecovery } from "./example-recovery";

const { cluster } = exampleManifest;
const here = { talosAuthority: "a".repeat(64), nodes: exampleRecovery.nodes };

const withAuthority = (talosAuthority: string) => ({
  ...exampleManifest,
  cluster: { ...cluster, talosAuthority },
});

describe("originOf", () => {
  const called = (name: string) => ({ ...here, nodes: [{ name, address: "10.5.0.2" }] });
  // Node names are compared only if the manifest has no CA. Matching names and bare addresses are inconclusive.
  const cases: readonly [string, Parameters<typeof originOf>, string, RegExp?][] = [
    ["the same CA", [withAuthority("a".repeat(64)), called("other-1")], "same"],
    [
      "another CA",
      [withAuthority("b".repeat(64)), here],
      "foreign",
      /certificate authority .* demo differs/,
    ],
    [
      "other nodes",
      [exampleManifest, called("other-1")],
      "foreign",
      /from demo-cp-1, demo-cp-2, .* other-1$/,
    ],
    ["the same nodes", [exampleManifest, here], "unknown"],
    ["nodes without names", [exampleManifest, called("10.5.0.2")], "unknown"],
    ["no manifest", [undefined, here], "unknown"],
  ];
  for (const [title, given, kind, reason = /^$/] of cases) {
    it(`returns ${kind} for ${title}`, () => {
      const origin = originOf(...given);
      assert.equal(origin.kind, kind);
      assert.match(origin.kind === "foreign" ? origin.reason : "", reason);
    });
  }
});

const worker = { name: "demo-worker-1", addresses: ["10.5.0.4"], role: "worker" } as const;
const first = {
  name: "demo-cp-1",
  addresses: ["10.5.0.2", "fd00::2"],
  role: "controlplane",
} as const;
const second = { name: "demo-cp-2", addresses: ["10.5.0.3"], role: "controlplane" } as const;

interface Cluster {
  /** The members that Talos returns by default, and at specific endpoints. */
  readonly discovered: Readonly<Record<string, readonly DiscoveredMember[]>>;
  /** Reachable addresses. */
  readonly alive: readonly string[];
  readonly endpoints: readonly string[];
  readonly manifest?: BackupManifest;
}

describe("findRecoveryWorkers", () => {
  it("finds the workers that any endpoint discovers, also if they are unreachable", async () => {
    const talos = {
      members: (endpoint?: string) => Promise.resolve(endpoint ? [second, worker] : [first]),
      version: () => Promise.reject(new Error("unreachable")),
    };
    assert.deepEqual(await findRecoveryWorkers({ talos, endpoints: ["10.5.0.3"] }), [
      { name: worker.name, address: worker.addresses[0] },
    ]);
  });
});

describe("findRecoveryNodes", () => {
  const manifest = exampleManifest;
  const endpoints = ["10.5.0.2", "10.5.0.3"];
  const cases: readonly [string, Cluster, readonly string[]][] = [
    [
      "finds the discovered control-plane nodes and whether they are reachable",
      {
        discovered: { "": [second, first, worker] },
        alive: ["10.5.0.2"],
        endpoints: ["10.5.0.2"],
        manifest,
      },
      ["demo-cp-1 10.5.0.2 reachable", "demo-cp-2 10.5.0.3 configured"],
    ],
    [
      "finds nodes known to only one endpoint, at their reachable address",
      {
        discovered: { "": [first], "10.5.0.3": [second] },
        alive: ["fd00::2", "10.5.0.3"],
        endpoints: ["10.5.0.3"],
      },
      ["demo-cp-1 fd00::2 reachable", "demo-cp-2 10.5.0.3 reachable"],
    ],
    [
      "adds nodes that only the manifest lists",
      { discovered: { "": [first, worker] }, alive: ["10.5.0.2"], endpoints: [], manifest },
      ["demo-cp-1 10.5.0.2 reachable", "demo-cp-2 - configured"],
    ],
    [
      "falls back to the endpoints without discovery",
      { discovered: {}, alive: ["10.5.0.3"], endpoints, manifest },
      ["10.5.0.2 10.5.0.2", "10.5.0.3 10.5.0.3 reachable"],
    ],
    [
      "adds the manifest's nodes if no endpoint is reachable",
      { discovered: {}, alive: [], endpoints, manifest },
      ["10.5.0.2 10.5.0.2", "10.5.0.3 10.5.0.3", "demo-cp-1 -", "demo-cp-2 - configured"],
    ],
  ];
  for (const [title, { discovered, alive, ...given }, expected] of cases) {
    it(title, async () => {
      const unreachable = () => Promise.reject(new Error("unreachable"));
      const talos = {
        members: (endpoint = "") => {
          const members = discovered[endpoint] ?? discovered[""];
          return members === undefined ? unreachable() : Promise.resolve(members);
        },
        version: (node: string) =>
          alive.includes(node)
            ? Promise.resolve({ talosVersion: "1.12.0", platform: "metal", mode: "metal" })
            : unreachable(),
      };
      const nodes = await findRecoveryNodes({ talos, manifest: undefined, ...given });
      assert.deepEqual(
        nodes.map(({ name, address = "-", isReachable, configuration }) =>
          [
            name,
            address,
            ...(isReachable ? ["reachable"] : []),
            ...(configuration ? ["configured"] : []),
          ].join(" "),
        ),
        expected,
      );
    });
  }
});

const bucket = { endpoint: undefined, region: undefined, pathStyle: false };
const identity = "key.txt";

describe("inspectSnapshot", () => {
  const dir = tempDirectory();
  const ports = {
    files: systemFiles,
    backupStores: backupStores({ files: systemFiles, clock: systemClock }),
  };
  const inspect = (name: string) =>
    inspectSnapshot(ports, {
      location: { kind: "file", path: join(dir, name) },
      bucket,
      identity,
    });

  it("detects whether a snapshot has a checksum", async () => {
    writeFileSync(join(dir, "plain.snapshot"), Buffer.alloc(4_096 + 32));
    writeFileSync(join(dir, "copy.db"), Buffer.alloc(4_096));
    const none = { manifest: undefined, encryption: { kind: "none" } };
    assert.deepEqual(await inspect("plain.snapshot"), { ...none, hasChecksum: true });
    assert.deepEqual(await inspect("copy.db"), { ...none, hasChecksum: false });
    assert.deepEqual(await inspect("nowhere.db"), { ...none, hasChecksum: undefined });
  });

  it("reads the manifest and detects the kind of encryption", async () => {
    const stanzas = { "demo-1": "-> X25519 abc", "demo-2": "-> scrypt abc 18" };
    for (const [base, stanza] of Object.entries(stanzas)) {
      const head = `age-encryption.org/v1\n${stanza}\n`;
      writeFileSync(join(dir, `${base}.snapshot.age`), head);
      writeFileSync(join(dir, `${base}.manifest.json`), manifestText(exampleManifest));
    }
    const byRecipient = await inspect("demo-1.snapshot.age");
    assert.deepEqual(byRecipient.encryption, { kind: "identity", path: identity });
    assert.deepEqual(byRecipient.manifest, exampleManifest);
    assert.deepEqual((await inspect("demo-2.snapshot.age")).encryption, { kind: "passphrase" });
  });

  for (const [text, kind] of [
    ["# created\r\nAGE-SECRET-KEY-1A\r\n", "identity"],
    ["AGE-SECRET-KEY-1A\nAGE-PLUGIN-YUBIKEY-1A\n", "external-identity"],
    ["age-encryption.org/v1\n-> scrypt abc 18\n", "external-identity"],
  ] as const) {
    it(`takes ${JSON.stringify(text)} for an ${kind}`, async () => {
      const path = join(dir, "key");
      writeFileSync(path, text);
      const location = { kind: "file", path: join(dir, "any.snapshot.age") } as const;
      const { encryption } = await inspectSnapshot(ports, { location, bucket, identity: path });
      assert.deepEqual(encryption, { kind, path });
    });
  }

  it("detects passphrase encryption in a bucket", async () => {
    const store = await ports.backupStores.open({ kind: "folder", directory: dir });
    writeFileSync(join(dir, "far.snapshot.age"), "age-encryption.org/v1\n-> scrypt abc 18\n");
    const { encryption } = await inspectSnapshot(
      { files: systemFiles, backupStores: { open: () => Promise.resolve(store) } },
      { location: { kind: "s3", bucket: "b", key: "far.snapshot.age" }, bucket, identity },
    );
    assert.deepEqual(encryption, { kind: "passphrase" });
  });

  it("tolerates an unreachable bucket", async () => {
    const refusing = { open: () => Promise.reject(new Error("away")) };
    const location = { kind: "s3", bucket: "b", key: "demo-1.snapshot.age" } as const;
    const inspected = await inspectSnapshot(
      { files: systemFiles, backupStores: refusing },
      { location, bucket, identity },
    );
    assert.deepEqual(inspected, {
      manifest: undefined,
      encryption: { kind: "identity", path: identity },
      hasChecksum: undefined,
    });
  });
});

const noFlags = { endpoint: undefined, region: undefined, pathStyle: false };
const location = { kind: "s3", bucket: "backups", key: "prod/demo-1.snapshot" } as const;
const store: S3Setting = {
  kind: "s3",
  bucket: "backups",
  prefix: "prod",
  endpoint: "https://s3.example.org",
  region: "eu-central-1",
  pathStyle: true,
  serverSideEncryption: { kind: "none" },
};
const { endpoint, region, pathStyle } = store;

describe("bucketOfStack", () => {
  const flags = { ...noFlags, region: "us-east-1" };
  const elsewhere = { ...noFlags, endpoint: "https://other.example.org" };
  const file = { kind: "file", path: "/backups/prod/demo-1.snapshot" } as const;
  const cases: readonly [string, Parameters<typeof bucketOfStack>, object][] = [
    ["the stack's store", [location, noFlags, [store]], { endpoint, region, pathStyle }],
    [
      "a flag over the store's setting",
      [location, flags, [store]],
      { ...flags, endpoint, pathStyle },
    ],
    ["no defaults for another endpoint", [location, elsewhere, [store]], elsewhere],
    [
      "no defaults for another bucket",
      [location, noFlags, [{ ...store, bucket: "others" }]],
      noFlags,
    ],
    ["no defaults for another prefix", [location, noFlags, [{ ...store, prefix: "pro" }]], noFlags],
    ["no defaults for a file", [file, noFlags, [store]], noFlags],
  ];
  for (const [title, given, expected] of cases) {
    it(`uses ${title}`, () => {
      assert.deepEqual(bucketOfStack(...given), expected);
    });
  }
});
