import assert from "node:assert/strict";
import type { Message } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { backupSubjectOf } from "../../../../provider/backup/subject";
import { verificationLevels } from "../../../../provider/model/backup-settings";
import { readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import type { BackupPorts, TalosApi } from "../../../../provider/ports";
import { type BackupOptions, takeBackup } from "../../../../provider/backup/snapshot/take-backup";
import { kubernetesApi } from "../../../../provider/adapters/kubernetes/kubernetes-api";
import { backupStores } from "../../../../provider/backup/stores/open-stores";
import { openRestorations } from "../../../../provider/backup/verify/open-restorations";
import { observe } from "../../../../provider/observe/observe";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { readEnvironment } from "../../../../provider/adapters/system/environment";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { talosApi } from "../../../../provider/adapters/talos/talos-api";
import { parseTalosconfig } from "../../../../provider/adapters/talos/talosconfig";
import { talosctl } from "../../../../provider/adapters/talosctl/talosctl";
import { findEtcd, findEtcdutl } from "../../../../scripts/find-tools";
import { buildRequest } from "../../../support/request-builder";
import {
  talosctlBinary,
  titleOf,
  useWireCluster,
  type WireCluster,
  type WirePair,
} from "../wire-cluster";
import { eventLines } from "../../../../provider/model/progress-event";

/** A backup with the real talosctl, verified at each level. `restore` uses a real etcdutl and a real etcd. */
export function backupsSuite(pair: WirePair): void {
  describe(`A backup with ${titleOf(pair)}`, function () {
    const cluster = useWireCluster(pair);
    let opened: TalosApi | undefined;

    after(() => opened?.close());

    for (const level of verificationLevels) {
      it(`is taken and verified at level ${level}`, async () => {
        const lines: string[] = [];
        const talos = (opened ??= openTalosApi(cluster()));
        const directory = join(cluster().scratch, `backups-${level}`);
        const ports = await portsOn(pair, cluster(), { talos, lines });
        const options = { ...(await backupOptionsOf(talos)), directory, proof: level };
        const backup = await takeBackup(ports, options);
        assert.equal(backup.proof, level);
        const { revision } = cluster().simulator.sim.etcd;
        assert.ok(backup.etcdRevision > 0 && backup.etcdRevision <= revision);
        assert.equal(statSync(backup.path).mode & 0o777, 0o600);
        assert.equal(backup.keys === undefined, level === "checksum");
        assert.equal(/restored in \d/.test(lines.join("\n")), level === "restore");
        const left = readdirSync(directory).filter((name) => name !== ".gitignore");
        const base = basename(backup.path, ".snapshot.age");
        assert.deepEqual(
          left.filter((name) => !name.endsWith(".machine-configuration.yaml.age")),
          [`${base}.manifest.json`, `${base}.snapshot.age`],
        );
        const controlPlanes = options.subject.nodes.filter(({ role }) => role === "controlplane");
        assert.equal(left.length, 2 + controlPlanes.length);
      });
    }
  });
}

function openTalosApi({ simulator }: WireCluster): TalosApi {
  const parsed = parseTalosconfig(simulator.talosconfig, { now: Date.now() });
  assert.equal(parsed.kind, "access");
  return talosApi(parsed.access, { clock: systemClock });
}

async function portsOn(
  pair: WirePair,
  { simulator }: WireCluster,
  { talos, lines }: { readonly talos: TalosApi; readonly lines: string[] },
): Promise<BackupPorts> {
  const binary = await talosctlBinary(pair.client);
  assert.ok("path" in binary);
  const log = (line: Message): void => void lines.push(render(line));
  return {
    talosctl: talosctl({
      path: binary.path,
      talosconfigPath: simulator.talosconfigPath,
      context: undefined,
      environment: readEnvironment().variables,
    }),
    talos,
    backupStores: backupStores({ files: systemFiles, clock: systemClock }),
    files: systemFiles,
    clock: systemClock,
    reporter: { emit: eventLines(log), info: log, warn: log },
  };
}

async function backupOptionsOf(
  talos: TalosApi,
): Promise<Omit<BackupOptions, "directory" | "proof">> {
  const kubernetes = kubernetesApi(await talos.kubeconfig(), { clock: systemClock });
  const binaries = {
    PULUMI_TALOS_UPGRADE_ETCD: await findEtcd(),
    PULUMI_TALOS_UPGRADE_ETCDUTL: await findEtcdutl(),
  };
  return {
    subject: backupSubjectOf(
      await observe({ talos, kubernetes, clock: systemClock }, buildRequest()),
    ),
    clusterName: "wire",
    storage: { stores: [], required: 1, encryption: undefined },
    tool: "1.2.3",
    deadlineMs: 280_000,
    countObjects: () => kubernetes.objectCounts(),
    restorations: openRestorations({
      clock: systemClock,
      environment: () => readEnvironment(binaries),
    }),
  };
}
