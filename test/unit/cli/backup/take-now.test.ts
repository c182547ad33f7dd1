import assert from "node:assert/strict";
import type { Request } from "../../../../provider/model/request";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import { createCluster } from "../../../../simulator/cluster/create-cluster";
import { inProcessPorts, runInVirtualTime } from "../../../../simulator/in-process";
import { takeAndRetain, takeOne, type BackupDependencies } from "../../../../cli/backup/take-now";
import { backupSubjectOf } from "../../../../provider/backup/subject";
import { observe } from "../../../../provider/observe/observe";
import { armFault } from "../../../../simulator/cluster/faults";
import { parseManifest } from "../../../../provider/backup/manifest";
import { PortError } from "../../../../provider/ports";
import { buildRequest } from "../../../support/request-builder";
import { buildCommandResult } from "../../../support/command-result-builder";
import { buildRecord, freeLease } from "../../provider/state/build-record";
import { workstation } from "../../provider/backup/stored-backups";

/** An in-memory cluster and the dependencies of the backup command. */
function setUp(request: Request) {
  const virtual = virtualClock();
  const sim = createCluster({}, virtual);
  const ports = inProcessPorts(sim, { talosctlVersion: "1.12.0" });
  const seen: unknown[] = [];
  const statuses: string[] = [];
  const warnings: string[] = [];
  const { clock, files, backupStores, restorations, leases, journals } = ports;
  const dependencies: BackupDependencies = {
    ...{ clock, files, backupStores, restorations, toolVersion: "1.2.3" },
    ...workstation,
    open: () =>
      Promise.resolve({
        name: "demo",
        talos: ports.talos,
        kubernetes: ports.kubernetes,
        ...{ leases, journals },
        subject: async () => backupSubjectOf(await observe(ports, request)),
        close: () => void seen.push("closed"),
      }),
    progress: {
      line: (text) => void warnings.push(text),
      status: (text) => void statuses.push(text),
    },
    withTalosctl: (options, work) => {
      seen.push(options.request.talosVersion);
      return work(ports.talosctl);
    },
  };
  const run = <T>(taking: Promise<T>) => runInVirtualTime({ clock: virtual }, taking);
  const { kubernetes } = ports;
  return { sim, files, leases, kubernetes, dependencies, seen, statuses, warnings, run };
}

describe("takeOne", () => {
  it("takes a backup with a talosctl for the running version, and closes the cluster", async () => {
    const request = buildRequest();
    const { sim, files, dependencies, seen, statuses, warnings, run } = setUp(request);
    const { backup, messages } = await run(takeOne(request, dependencies));
    assert.deepEqual(seen, [undefined, "closed"]);
    assert.equal(backup.etcdRevision, sim.etcd.revision);
    assert.ok((await files.size(backup.path)) !== undefined);
    assert.match(messages.join("\n"), /^etcd backup at /);
    assert.deepEqual(warnings, []);
    assert.match(statuses.join("\n"), /etcd snapshot from /);
  });

  it("prints warnings even if the backup fails", async () => {
    const request = buildRequest();
    const { dependencies, warnings, run } = setUp(request);
    const withTalosctl: BackupDependencies["withTalosctl"] = (options, work) =>
      dependencies.withTalosctl(options, (talosctl) =>
        work({
          ...talosctl,
          etcdSnapshot: () =>
            Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "no answer" })),
        }),
      );
    await assert.rejects(run(takeOne(request, { ...dependencies, withTalosctl })), {
      code: "BACKUP_FAILED",
    });
    assert.equal(warnings.length, 3);
    assert.match(warnings[0] ?? "", /^no etcd snapshot from demo-control-plane-\d: /);
  });

  it("takes a backup during a NOSPACE alarm, with a warning", async () => {
    const request = buildRequest();
    const { sim, dependencies, warnings, run } = setUp(request);
    armFault(sim, { kind: "etcd-alarm", node: "demo-control-plane-2" });
    const { backup } = await run(takeOne(request, dependencies));
    assert.equal(backup.etcdRevision, sim.etcd.revision);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? "", /alarm NOSPACE/);
  });

  it("warns about a node whose machine configuration cannot be saved", async () => {
    const request = buildRequest();
    const { sim, files, dependencies, warnings, run } = setUp(request);
    const node = sim.nodes.get("demo-control-plane-3");
    const member = sim.etcd.members.find((each) => each.node === node?.name);
    assert.ok(node && member);
    node.isUp = false;
    member.isStarted = false;
    const { backup } = await run(takeOne(request, dependencies));
    assert.match(warnings.join("\n"), /^Cannot .*machine configuration of demo-control-plane-3 /m);
    const manifest = await files.readText(
      backup.path.replace(/\.snapshot\.age$/, ".manifest.json"),
    );
    const { members } = parseManifest(manifest ?? "") ?? { members: [] };
    assert.equal(members.length, 3);
  });

  it("fails during a CORRUPT alarm", async () => {
    const request = buildRequest();
    const { sim, dependencies, run } = setUp(request);
    armFault(sim, { kind: "etcd-corrupt", node: "demo-control-plane-2" });
    await assert.rejects(
      run(takeOne(request, dependencies)),
      /the alarm CORRUPT[^]*Code: BACKUP_FAILED/,
    );
  });
});

describe("snapshots that failed verification", () => {
  it("are removed before the next backup, except the newest", async () => {
    const request = buildRequest();
    const { files, dependencies, run, kubernetes } = setUp(request);
    const uid = await run(kubernetes.clusterUid());
    const paths = [21, 22, 23].map(
      (day) => `${request.backupDirectory}/demo.${uid}-202611${String(day)}T013000Z.bad`,
    );
    for (const path of paths) files.writeBytes(path, Buffer.from("bad"));
    await run(takeOne(request, dependencies));
    assert.deepEqual(
      paths.map((path) => files.contents.has(path)),
      [false, false, true],
    );
  });
});

describe("takeAndRetain", () => {
  const retention = { newest: 1, youngerThanMs: undefined, perVersionPair: false };
  const { backupStorage, ...others } = buildRequest();
  const request = { ...others, backupStorage: { ...backupStorage, retention } };

  /** Takes three backups and returns which snapshots remain. `afterFirst` runs after the first. */
  async function threeNights(
    fixture: ReturnType<typeof setUp>,
    afterFirst: (path: string) => Promise<void>,
  ) {
    const { files, dependencies, warnings, run } = fixture;
    const taken: string[] = [];
    for (let night = 0; night < 3; night += 1) {
      await run(dependencies.clock.sleep(86_400_000));
      const { backup } = await run(takeAndRetain(request, dependencies));
      taken.push(backup.path);
      if (night === 0) await afterFirst(backup.path);
    }
    const left = taken.map((path) => files.contents.has(path));
    return { left, warnings };
  }

  it("fails without a key, before it takes a snapshot, if its role cannot read the cluster's", async () => {
    const { sim, files, dependencies, run } = setUp(request);
    const refusal = new PortError({ kind: "not-permitted", message: "not authorized" });
    const open: BackupDependencies["open"] = async (given) => {
      const cluster = await dependencies.open(given);
      const talos = { ...cluster.talos, machineConfiguration: () => Promise.reject(refusal) };
      return { ...cluster, talos };
    };
    const job = {
      ...dependencies,
      open,
      inputContext: () => ({ ...dependencies.inputContext(), environment: { CI: "true" } }),
    };
    await assert.rejects(run(takeAndRetain(request, job)), {
      code: "BACKUP_NOT_SEALED",
      message: /backup\.encryption\.recipients/,
    });
    assert.ok(!sim.log.some(({ action }) => action === "etcd-snapshot"));
    assert.deepEqual(
      [...files.contents.values()].filter(({ length }) => length > 2),
      [],
    );
  });

  it("applies the retention policy", async () => {
    const { left, warnings } = await threeNights(setUp(request), () => Promise.resolve());
    assert.deepEqual(left, [false, false, true]);
    assert.deepEqual(warnings, []);
  });

  it("keeps the backup that an unfinished upgrade may need", async () => {
    const fixture = setUp(request);
    const clusterUid = await fixture.run(fixture.kubernetes.clusterUid());
    const { left } = await threeNights(fixture, async (backup) => {
      await fixture.run(fixture.leases.create(freeLease(buildRecord({ clusterUid, backup }))));
    });
    assert.deepEqual(left, [true, false, true]);
  });

  it("keeps the new backup even if another machine's clock is ahead", async () => {
    const fixture = setUp(request);
    const { files, dependencies, run } = fixture;
    const clock = { ...dependencies.clock, now: () => dependencies.clock.now() + 3_600_000 };
    await run(takeAndRetain(request, { ...dependencies, clock }));
    const { backup } = await run(takeAndRetain(request, dependencies));
    assert.ok(files.contents.has(backup.path));
  });

  it("removes nothing if the Lease cannot be read", async () => {
    const fixture = setUp(request);
    const forbidden = new PortError({ kind: "not-permitted", message: "leases is forbidden" });
    const { open } = fixture.dependencies;
    const dependencies: BackupDependencies = {
      ...fixture.dependencies,
      open: async (request) => {
        const cluster = await open(request);
        return { ...cluster, leases: { ...cluster.leases, read: () => Promise.reject(forbidden) } };
      },
    };
    const { left, warnings } = await threeNights({ ...fixture, dependencies }, () =>
      Promise.resolve(),
    );
    assert.deepEqual(left, [true, true, true]);
    assert.match(warnings[0] ?? "", /^Cannot remove .*leases is forbidden$/);
  });
});
