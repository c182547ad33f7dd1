import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  verifySnapshotFile,
  type SnapshotVerification,
} from "../../../../provider/backup/verify/verify-snapshot";
import { openRestorations } from "../../../../provider/backup/verify/open-restorations";
import {
  type VerificationLevel,
  verificationLevels,
} from "../../../../provider/model/backup-settings";
import {
  type CountedResource,
  countedResources,
  type ObjectCount,
} from "../../../../provider/ports/object-counts";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { readEnvironment } from "../../../../provider/adapters/system/environment";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { talosctl } from "../../../../provider/adapters/talosctl/talosctl";
import { type RealMember, startRealEtcd } from "../../../../simulator/processes/real-etcd";
import { scaledClock } from "../../../../simulator/cluster/clocks";
import { findEtcd, findEtcdutl } from "../../../../scripts/find-tools";
import type { EtcdStatus } from "../../../../simulator/processes/etcd-gateway";
import { talosctlBinary, titleOf, useWireCluster, type WirePair } from "../wire-cluster";

/** A snapshot of a real etcd, and what that etcd reported at that time. */
interface RealData {
  readonly live: LiveEtcd;
  readonly file: Uint8Array;
}

/**
 * A real etcd with 200,000 keys. Its snapshot is checked directly and through each talosctl, and compared with
 * the live etcd.
 */
export function realDataSuite(pairs: readonly WirePair[]): void {
  describe("A snapshot of a real etcd with 200,000 keys", function () {
    let data: RealData | undefined;
    const dataOf = (): RealData => data ?? assert.fail("it is not filled yet");

    before(async () => {
      data = await takeRealData();
    });

    it("comes from an etcd with deletions, leases and compactions", () => {
      const { keys, status } = dataOf().live;
      assert.ok(keys > 150_000 && keys < 200_000, String(keys));
      assert.ok(status.revision > 1_000);
    });

    for (const level of verificationLevels) {
      it(`is verified directly at level ${level}`, async () => {
        await withTempDirectory(async (dir) => {
          const path = join(dir, "etcd.snapshot");
          await writeFile(path, dataOf().file, { mode: 0o600 });
          assertVerified(await verify(path, level, dataOf().live), level, dataOf());
        });
      });
    }

    it("is rejected if the live etcd reports one more object", async () => {
      const { file, live } = dataOf();
      await withTempDirectory(async (dir) => {
        const path = join(dir, "etcd.snapshot");
        await writeFile(path, file, { mode: 0o600 });
        const other = { ...live, counts: { ...live.counts, secrets: live.counts.secrets + 1 } };
        const problem = `it contains ${live.counts.secrets} secrets, but the cluster has ${live.counts.secrets + 1}`;
        assert.deepEqual(await verify(path, "read", other), { kind: "unproven", problem });
      });
    });

    for (const pair of pairs) describePair(pair, dataOf);
  });
}

function describePair(pair: WirePair, dataOf: () => RealData): void {
  describe(`with ${titleOf(pair)}`, () => {
    const cluster = useWireCluster(pair, { etcdSnapshot: () => dataOf().file });

    it("is downloaded intact and verified at every level", async () => {
      const { scratch, simulator, controlPlanes } = cluster();
      const binary = await talosctlBinary(pair.client);
      assert.ok("path" in binary);
      const client = talosctl({
        path: binary.path,
        talosconfigPath: simulator.talosconfigPath,
        context: undefined,
        environment: readEnvironment().variables,
      });
      const path = join(scratch, "downloaded.snapshot");
      const address = controlPlanes[0]?.address ?? assert.fail();
      const result = await client.etcdSnapshot(address, path, { deadlineMs: 280_000 });
      assert.equal(result.exitCode, 0, result.stderr);
      for (const level of verificationLevels) {
        assertVerified(await verify(path, level, dataOf().live), level, dataOf());
      }
    });
  });
}

async function takeRealData(): Promise<RealData> {
  return withTempDirectory(async (directory) => {
    const clock = scaledClock(1);
    const program = await findEtcd();
    const etcd = await startRealEtcd({ program, directory, names: ["filled"], clock });
    try {
      const member = etcd.members.get("filled") ?? assert.fail();
      await fillEtcd(member);
      return { live: await readLiveEtcd(member), file: await member.gateway.snapshot() };
    } finally {
      await etcd.stop();
      clock.close();
    }
  });
}

async function verify(
  path: string,
  level: VerificationLevel,
  live: LiveEtcd,
): Promise<SnapshotVerification> {
  const binaries = {
    PULUMI_TALOS_UPGRADE_ETCD: await findEtcd(),
    PULUMI_TALOS_UPGRADE_ETCDUTL: await findEtcdutl(),
  };
  const restorations = openRestorations({
    clock: systemClock,
    environment: () => readEnvironment(binaries),
  });
  const counts = countedResources.map((resource): ObjectCount => {
    return { resource, count: live.counts[resource], revision: live.status.revision };
  });
  return verifySnapshotFile(systemFiles, path, {
    level,
    around: { before: counts, after: counts, memberIds: live.memberIds },
    restore: (task) => restorations.restore({ ...task, path, deadlineMs: 280_000 }),
  });
}

function assertVerified(
  proof: SnapshotVerification,
  level: VerificationLevel,
  { live, file }: RealData,
): void {
  assert.ok(proof.kind === "proven", JSON.stringify(proof));
  assert.equal(proof.size, file.length);
  assert.equal(proof.etcdRevision, live.status.revision);
  assert.equal(proof.keys, level === "checksum" ? undefined : live.keys);
  assert.equal(proof.restoreMs === undefined, level !== "restore");
}

async function withTempDirectory<T>(body: (dir: string) => Promise<T>): Promise<T> {
  const dir = await mkdtemp(join(tmpdir(), "talos-upgrade-data-"));
  try {
    return await body(dir);
  } finally {
    await rm(dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Key prefixes of Kubernetes (pkg/registry/core/rest/storage_core.go, pkg/registry/apps/rest/storage_apps.go). */
const prefixes: Readonly<Record<CountedResource, string>> = {
  namespaces: "/registry/namespaces/",
  nodes: "/registry/minions/",
  pods: "/registry/pods/",
  services: "/registry/services/specs/",
  configmaps: "/registry/configmaps/",
  secrets: "/registry/secrets/",
  serviceaccounts: "/registry/serviceaccounts/",
  persistentvolumeclaims: "/registry/persistentvolumeclaims/",
  deployments: "/registry/deployments/",
  daemonsets: "/registry/daemonsets/",
  statefulsets: "/registry/statefulsets/",
};

/** Kinds that are not counted. A cluster has most of these. */
const furtherPrefixes = ["/registry/events/", "/registry/leases/", "/registry/replicasets/"];

const keyCount = 200_000;
/** The most operations of one transaction (etcd v3.6 server/embed/config.go, DefaultMaxTxnOps). */
const maxOperations = 128;
const revokedKeys = 2_500;

/** What a live etcd reports. */
interface LiveEtcd {
  readonly status: EtcdStatus;
  readonly memberIds: readonly string[];
  readonly keys: number;
  readonly counts: Readonly<Record<CountedResource, number>>;
}

type Operation = Readonly<Record<string, unknown>>;

/**
 * Fills an etcd as years of use would: 200,000 keys, some rewritten, some deleted one by one, in ranges or with
 * their lease, and two compactions that remove old revisions.
 */
async function fillEtcd({ clientUrl, gateway }: RealMember): Promise<void> {
  const call = (path: string, body: object) => post(`${clientUrl}/v3/${path}`, body);
  const write = async (operations: readonly Operation[]) => {
    for (let index = 0; index < operations.length; index += maxOperations) {
      await call("kv/txn", { success: operations.slice(index, index + maxOperations) });
    }
  };
  const lease = async () => ((await call("lease/grant", { TTL: "86400" })) as { ID: string }).ID;
  const [lasting, revoked] = [await lease(), await lease()];
  const leaseOf = (index: number): string | undefined => {
    if (index < revokedKeys) return revoked;
    return index % 50 === 0 ? lasting : undefined;
  };
  const indices = Array.from({ length: keyCount }, (_, index) => index);
  await write(indices.map((index) => put(keyOf(index), `first ${index}`, leaseOf(index))));
  await write(indices.filter((index) => index % 20 === 7).map((index) => remove(keyOf(index))));
  await gateway.compact((await gateway.status()).revision);
  await write(
    indices.filter((index) => index % 10 === 3).map((index) => put(keyOf(index), "second")),
  );
  await write(
    indices.filter((index) => index % 40 === 7).map((index) => put(keyOf(index), "back")),
  );
  await call("lease/revoke", { ID: revoked });
  await call("kv/deleterange", rangeOf("/registry/replicasets/namespace-1"));
  await gateway.compact((await gateway.status()).revision - 100);
}

/** Reads the current state. */
async function readLiveEtcd({ clientUrl, gateway }: RealMember): Promise<LiveEtcd> {
  const count = async (range: object): Promise<number> => {
    const response = await post(`${clientUrl}/v3/kv/range`, { ...range, count_only: true });
    return Number((response as { count?: string }).count ?? "0");
  };
  const counts = await Promise.all(
    countedResources.map(async (kind) => [kind, await count(rangeOf(prefixes[kind]))] as const),
  );
  return {
    status: await gateway.status(),
    memberIds: (await gateway.members()).map(({ id }) => id.toString(16)),
    keys: await count({ key: base64("\0"), range_end: base64("\0") }),
    counts: Object.fromEntries(counts) as Record<CountedResource, number>,
  };
}

function keyOf(index: number): string {
  const all = [...Object.values(prefixes), ...furtherPrefixes];
  return `${all[index % all.length] ?? ""}namespace-${index % 97}/object-${index}`;
}

function put(key: string, value: string, lease?: string): Operation {
  const content = Buffer.from(value.padEnd(40 + (key.length % 64), "."));
  return {
    request_put: { key: base64(key), value: content.toString("base64"), ...(lease && { lease }) },
  };
}

function remove(key: string): Operation {
  return { request_delete_range: { key: base64(key) } };
}

function rangeOf(prefix: string): { readonly key: string; readonly range_end: string } {
  return { key: base64(prefix), range_end: base64(`${prefix}\u007f`) };
}

async function post(url: string, body: object): Promise<unknown> {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
  return response.json();
}

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}
