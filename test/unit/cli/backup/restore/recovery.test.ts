import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tmpdir } from "node:os";
import {
  bucketOfStack,
  findRecoveryNodes,
  inspectSnapshot,
  originOf,
} from "../../../../../cli/backup/restore/recovery";
import type { DiscoveredMember } from "../../../../../provider/ports";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { backupStores } from "../../../../../provider/backup/stores/open-stores";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { type BackupManifest, manifestText } from "../../../../../provider/backup/manifest";
import type { S3Setting } from "../../../../../provider/backup/settings";
import { exampleManifest, exampleRecovery } from "./example-recovery";

const { cluster } = exampleManifest;
const here = { talosAuthority: "a".repeat(64), nodes: exampleRecovery.nodes };

const withAuthority = (talosAuthority: string) => ({
  ...exampleManifest,
  cluster: { ...cluster, talosAuthority },
});

describe("originOf", () => {
  const called = (name: string) => ({ ...here, nodes: [{ name, address: "10.5.0.2" }] });
  // Names decide only where the manifest knows no authority, and say nothing where they are equal or addresses.
  const cases: readonly [string, Parameters<typeof originOf>, string, RegExp?][] = [
    ["its authority", [withAuthority("a".repeat(64)), called("other-1")], "same"],
    [
      "another authority",
      [withAuthority("b".repeat(64)), here],
      "foreign",
      /^the Talos API of the cluster demo had another certificate/,
    ],
    [
      "other nodes",
      [exampleManifest, called("other-1")],
      "foreign",
      /^it was taken of demo-cp-1, demo-cp-2, and the cluster has other-1$/,
    ],
    ["the same nodes", [exampleManifest, here], "unknown"],
    ["nodes without names", [exampleManifest, called("10.5.0.2")], "unknown"],
    ["no manifest", [undefined, here], "unknown"],
  ];
  for (const [title, given, kind, reason = /^$/] of cases) {
    it(`is ${kind} by ${title}`, () => {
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
  /** What Talos tells by default, and at some endpoints. */
  readonly discovered: Readonly<Record<string, readonly DiscoveredMember[]>>;
  /** Addresses that answer. */
  readonly alive: readonly string[];
  readonly endpoints: readonly string[];
  readonly manifest?: BackupManifest;
}

describe("findRecoveryNodes", () => {
  const manifest = exampleManifest;
  const endpoints = ["10.5.0.2", "10.5.0.3"];
  const cases: readonly [string, Cluster, readonly string[]][] = [
    [
      "finds the control-plane nodes that Talos discovers, and which of them answer",
      {
        discovered: { "": [second, first, worker] },
        alive: ["10.5.0.2"],
        endpoints: ["10.5.0.2"],
        manifest,
      },
      ["demo-cp-1 10.5.0.2 answers", "demo-cp-2 10.5.0.3 configured"],
    ],
    [
      "finds those of which only one endpoint has heard, at the address that answers",
      {
        discovered: { "": [first], "10.5.0.3": [second] },
        alive: ["fd00::2", "10.5.0.3"],
        endpoints: ["10.5.0.3"],
      },
      ["demo-cp-1 fd00::2 answers", "demo-cp-2 10.5.0.3 answers"],
    ],
    [
      "adds those that only the manifest names",
      { discovered: { "": [first, worker] }, alive: ["10.5.0.2"], endpoints: [], manifest },
      ["demo-cp-1 10.5.0.2 answers", "demo-cp-2 - configured"],
    ],
    [
      "takes the endpoints where nothing is discovered",
      { discovered: {}, alive: ["10.5.0.3"], endpoints, manifest },
      ["10.5.0.2 10.5.0.2", "10.5.0.3 10.5.0.3 answers"],
    ],
    [
      "adds those of the manifest where no endpoint answers",
      { discovered: {}, alive: [], endpoints, manifest },
      ["10.5.0.2 10.5.0.2", "10.5.0.3 10.5.0.3", "demo-cp-1 -", "demo-cp-2 - configured"],
    ],
  ];
  for (const [title, { discovered, alive, ...given }, expected] of cases) {
    it(title, async () => {
      const unreachable = () => Promise.reject(new Error("unreachable"));
      const talos = {
        members: (endpoint = "") => {
          const heard = discovered[endpoint] ?? discovered[""];
          return heard === undefined ? unreachable() : Promise.resolve(heard);
        },
        version: (node: string) =>
          alive.includes(node)
            ? Promise.resolve({ talosVersion: "1.12.0", platform: "metal", mode: "metal" })
            : unreachable(),
      };
      const nodes = await findRecoveryNodes({ talos, manifest: undefined, ...given });
      assert.deepEqual(
        nodes.map(({ name, address = "-", answers, configuration }) =>
          [
            name,
            address,
            ...(answers ? ["answers"] : []),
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
  const folder = mkdtempSync(join(tmpdir(), "inspect-snapshot-"));
  const ports = {
    files: systemFiles,
    backupStores: backupStores({ files: systemFiles, clock: systemClock }),
  };
  const lookAt = (name: string) =>
    inspectSnapshot(ports, {
      location: { kind: "file", path: join(folder, name) },
      bucket,
      identity,
    });

  after(() => {
    rmSync(folder, { recursive: true });
  });

  it("sees a checksum, and that there is none", async () => {
    writeFileSync(join(folder, "plain.snapshot"), Buffer.alloc(4_096 + 32));
    writeFileSync(join(folder, "copy.db"), Buffer.alloc(4_096));
    const none = { manifest: undefined, encryption: { kind: "none" } };
    assert.deepEqual(await lookAt("plain.snapshot"), { ...none, hasChecksum: true });
    assert.deepEqual(await lookAt("copy.db"), { ...none, hasChecksum: false });
    assert.deepEqual(await lookAt("nowhere.db"), { ...none, hasChecksum: undefined });
  });

  it("reads the manifest beside it, and who can decrypt it", async () => {
    const stanzas = { "demo-1": "-> X25519 abc", "demo-2": "-> scrypt abc 18" };
    for (const [base, stanza] of Object.entries(stanzas)) {
      const head = `age-encryption.org/v1\n${stanza}\n`;
      writeFileSync(join(folder, `${base}.snapshot.age`), head);
      writeFileSync(join(folder, `${base}.manifest.json`), manifestText(exampleManifest));
    }
    const byRecipient = await lookAt("demo-1.snapshot.age");
    assert.deepEqual(byRecipient.encryption, { kind: "identity", path: identity });
    assert.deepEqual(byRecipient.manifest, exampleManifest);
    assert.deepEqual((await lookAt("demo-2.snapshot.age")).encryption, { kind: "passphrase" });
  });

  it("sees in a bucket, too, that a passphrase decrypts it", async () => {
    const store = await ports.backupStores.open({ kind: "folder", directory: folder });
    writeFileSync(join(folder, "far.snapshot.age"), "age-encryption.org/v1\n-> scrypt abc 18\n");
    const { encryption } = await inspectSnapshot(
      { files: systemFiles, backupStores: { open: () => Promise.resolve(store) } },
      { location: { kind: "s3", bucket: "b", key: "far.snapshot.age" }, bucket, identity },
    );
    assert.deepEqual(encryption, { kind: "passphrase" });
  });

  it("needs no answer of a bucket", async () => {
    const refusing = { open: () => Promise.reject(new Error("away")) };
    const location = { kind: "s3", bucket: "b", key: "demo-1.snapshot.age" } as const;
    const looked = await inspectSnapshot(
      { files: systemFiles, backupStores: refusing },
      { location, bucket, identity },
    );
    assert.deepEqual(looked, {
      manifest: undefined,
      encryption: { kind: "identity", path: identity },
      hasChecksum: undefined,
    });
  });
});

const unsaid = { endpoint: undefined, region: undefined, pathStyle: false };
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
  const said = { ...unsaid, region: "us-east-1" };
  const elsewhere = { ...unsaid, endpoint: "https://other.example.org" };
  const file = { kind: "file", path: "/backups/prod/demo-1.snapshot" } as const;
  const cases: readonly [string, Parameters<typeof bucketOfStack>, object][] = [
    ["the stack's store", [location, unsaid, [store]], { endpoint, region, pathStyle }],
    ["a flag before it", [location, said, [store]], { ...said, endpoint, pathStyle }],
    ["nothing of it at another endpoint", [location, elsewhere, [store]], elsewhere],
    ["nothing of another bucket", [location, unsaid, [{ ...store, bucket: "others" }]], unsaid],
    ["nothing of another prefix", [location, unsaid, [{ ...store, prefix: "pro" }]], unsaid],
    ["nothing for a file", [file, unsaid, [store]], unsaid],
  ];
  for (const [title, given, expected] of cases) {
    it(`takes ${title}`, () => {
      assert.deepEqual(bucketOfStack(...given), expected);
    });
  }
});
