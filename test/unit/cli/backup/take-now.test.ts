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
import { buildRecord, freeLease } from "../../provider/lease/build-record";

/** A cluster in memory, and what a command takes a backup of it with. */
function stage(request: Request) {
  const virtual = virtualClock();
  const sim = createCluster({}, virtual);
  const ports = inProcessPorts(sim, { talosctlVersion: "1.12.0" });
  const seen: unknown[] = [];
  const heard: string[] = [];
  const warnings: string[] = [];
  const { clock, files, backupStores, restorations, leases, journals } = ports;
  const dependencies: BackupDependencies = {
    ...{ clock, files, backupStores, restorations, toolVersion: "1.2.3" },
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
      status: (text) => void heard.push(text),
    },
    withTalosctl: (loan, work) => {
      seen.push(loan.request.talosVersion);
      return work(ports.talosctl);
    },
  };
  const play = <T>(taking: Promise<T>) => runInVirtualTime({ clock: virtual }, taking);
  const { kubernetes } = ports;
  return { sim, files, leases, kubernetes, dependencies, seen, heard, warnings, play };
}

describe("takeOne", () => {
  it("takes a backup with a talosctl that fits what runs, and closes the cluster", async () => {
    const request = buildRequest();
    const { sim, files, dependencies, seen, heard, warnings, play } = stage(request);
    const { backup, told } = await play(takeOne(request, dependencies));
    assert.deepEqual(seen, [undefined, "closed"]);
    assert.equal(backup.etcdRevision, sim.etcd.revision);
    assert.ok((await files.size(backup.path)) !== undefined);
    assert.match(told.join("\n"), /^etcd backup at /);
    assert.deepEqual(warnings, []);
    assert.match(heard.join("\n"), /^taking an etcd snapshot from /m);
  });

  it("has told every warning also where no backup comes of it", async () => {
    const request = buildRequest();
    const { dependencies, warnings, play } = stage(request);
    const withTalosctl: BackupDependencies["withTalosctl"] = (loan, work) =>
      dependencies.withTalosctl(loan, (talosctl) =>
        work({
          ...talosctl,
          etcdSnapshot: () =>
            Promise.resolve(buildCommandResult({ exitCode: 1, stderr: "no answer" })),
        }),
      );
    await assert.rejects(play(takeOne(request, { ...dependencies, withTalosctl })), {
      code: "BACKUP_FAILED",
    });
    assert.equal(warnings.length, 3);
    assert.match(warnings[0] ?? "", /^no etcd snapshot from demo-control-plane-\d: /);
  });

  it("takes one while etcd has no space, and names the alarm", async () => {
    const request = buildRequest();
    const { sim, dependencies, warnings, play } = stage(request);
    armFault(sim, { kind: "etcd-alarm", node: "demo-control-plane-2" });
    const { backup } = await play(takeOne(request, dependencies));
    assert.equal(backup.etcdRevision, sim.etcd.revision);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] ?? "", /^etcd raises the alarm NOSPACE/);
  });

  it("names the node that is down, whose machine configuration it cannot save", async () => {
    const request = buildRequest();
    const { sim, files, dependencies, warnings, play } = stage(request);
    const node = sim.nodes.get("demo-control-plane-3");
    const member = sim.etcd.members.find((each) => each.node === node?.name);
    assert.ok(node && member);
    node.isUp = false;
    member.isStarted = false;
    const { backup } = await play(takeOne(request, dependencies));
    assert.match(
      warnings.join("\n"),
      /Cannot save the machine configuration of demo-control-plane-3 with/,
    );
    const manifest = await files.readText(backup.path.replace(/\.snapshot$/, ".manifest.json"));
    const { members } = parseManifest(manifest ?? "") ?? { members: [] };
    assert.equal(members.length, 3);
  });

  it("takes none while members hold different data, and names the alarm", async () => {
    const request = buildRequest();
    const { sim, dependencies, play } = stage(request);
    armFault(sim, { kind: "etcd-corrupt", node: "demo-control-plane-2" });
    await assert.rejects(
      play(takeOne(request, dependencies)),
      /the alarm CORRUPT[^]*Code: BACKUP_FAILED/,
    );
  });
});

describe("what failed its proof", () => {
  it("goes but for the newest before another backup is taken", async () => {
    const request = buildRequest();
    const { files, dependencies, play, kubernetes } = stage(request);
    const uid = await play(kubernetes.clusterUid());
    const paths = [21, 22, 23].map(
      (day) => `${request.backupDirectory}/demo.${uid}-202611${String(day)}T013000Z.bad`,
    );
    for (const path of paths) files.writeBytes(path, Buffer.from("bad"));
    await play(takeOne(request, dependencies));
    assert.deepEqual(
      paths.map((path) => files.contents.has(path)),
      [false, false, true],
    );
  });
});

describe("takeAndRetain", () => {
  const retention = { newest: 1, youngerThanMs: undefined, perVersionPair: false };
  const { backupKeeping, ...others } = buildRequest();
  const request = { ...others, backupKeeping: { ...backupKeeping, retention } };

  /** Takes three backups and tells which snapshots are left. `afterFirst` runs after the first one. */
  async function threeNights(
    staged: ReturnType<typeof stage>,
    afterFirst: (path: string) => Promise<void>,
  ) {
    const { files, dependencies, warnings, play } = staged;
    const taken: string[] = [];
    for (let night = 0; night < 3; night += 1) {
      await play(dependencies.clock.sleep(86_400_000));
      const { backup } = await play(takeAndRetain(request, dependencies));
      taken.push(backup.path);
      if (night === 0) await afterFirst(backup.path);
    }
    const left = taken.map((path) => files.contents.has(path));
    return { left, warnings };
  }

  it("removes what the retention does not keep", async () => {
    const { left, warnings } = await threeNights(stage(request), () => Promise.resolve());
    assert.deepEqual(left, [false, false, true]);
    assert.deepEqual(warnings, []);
  });

  it("keeps the one that an unfinished upgrade may need", async () => {
    const staged = stage(request);
    const clusterUid = await staged.play(staged.kubernetes.clusterUid());
    const { left } = await threeNights(staged, async (backup) => {
      await staged.play(staged.leases.create(freeLease(buildRecord({ clusterUid, backup }))));
    });
    assert.deepEqual(left, [true, false, true]);
  });

  it("keeps the one that it took, also where another machine's clock runs ahead", async () => {
    const staged = stage(request);
    const { files, dependencies, play } = staged;
    const clock = { ...dependencies.clock, now: () => dependencies.clock.now() + 3_600_000 };
    await play(takeAndRetain(request, { ...dependencies, clock }));
    const { backup } = await play(takeAndRetain(request, dependencies));
    assert.ok(files.contents.has(backup.path));
  });

  it("removes nothing where the lease cannot be read", async () => {
    const staged = stage(request);
    const deaf = new PortError({ kind: "not-permitted", message: "leases is forbidden" });
    const { open } = staged.dependencies;
    const dependencies: BackupDependencies = {
      ...staged.dependencies,
      open: async (request) => {
        const cluster = await open(request);
        return { ...cluster, leases: { ...cluster.leases, read: () => Promise.reject(deaf) } };
      },
    };
    const { left, warnings } = await threeNights({ ...staged, dependencies }, () =>
      Promise.resolve(),
    );
    assert.deepEqual(left, [true, true, true]);
    assert.match(warnings[0] ?? "", /^Older backups stay in .*leases is forbidden$/);
  });
});
