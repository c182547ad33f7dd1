import assert from "node:assert/strict";
import { retainBackups } from "../../../../../../provider/backup/archive/retain-backups";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { PortError } from "../../../../../../provider/ports";
import { saveEvidence, withEvidence } from "../../../../../../provider/run/upgrade/node/evidence";
import { backUpEtcd } from "../../../../../../provider/run/upgrade/steps/back-up";
import { simulate } from "../../../../../simulation/simulate";
import { decryptInMemory } from "../../../../../support/decrypt-in-memory";

const node = "demo-control-plane-1";
const remote = { kind: "folder", directory: "/remote" } as const;
const hang = () => new Promise<never>(() => undefined);
const deny = () => Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }));

/** A run after its backup. */
async function backedUp(stores: readonly (typeof remote)[] = []) {
  const { sim, start, settle, request, clock } = simulate({ sim: { workers: 0, workloads: [] } });
  const engine = start({}, { backupStorage: { ...request.backupStorage, stores } });
  const { ports } = engine;
  const run = await engine.begin();
  await settle(backUpEtcd.action(run));
  const directory = stores[0]?.directory ?? request.backupDirectory;
  const saved = async (): Promise<string[]> =>
    (await ports.files.list(directory))
      .filter(({ name }) => name.includes(".evidence."))
      .map(({ name }) => `${directory}/${name}`);
  const save = async (): Promise<string> => {
    await settle(saveEvidence(run, node));
    const [path] = await saved();
    return path === undefined ? "" : (await decryptInMemory(sim, ports.files, path)).toString();
  };
  return { engine, ports, run, settle, clock, saved, save };
}

describe("saveEvidence", () => {
  it("saves logs and events, and reports only the command that shows them", async () => {
    const { ports, run, settle, save, saved } = await backedUp();
    const { kubernetes, talos } = ports;
    const pods = await settle(kubernetes.podsOnNode(node));
    const broken = pods.map((pod) => ({ ...pod, ready: !pod.name.startsWith("kube-scheduler") }));
    kubernetes.podsOnNode = () => Promise.resolve(broken);
    talos.serviceLog = (_, id) => Promise.resolve(`${id} says hunter2\u001b[2J`);
    for (const name of [node, "another"]) {
      const event = { type: "Warning", reason: "Rebooted", message: name, at: 0 } as const;
      await settle(kubernetes.createNodeEvent({ ...event, node: name }));
    }
    const logs = await save();
    const expected = ["Linux version", "etcd says hunter2?[2J", "Starting kube-scheduler"];
    for (const part of [...expected, `Rebooted ${node}`, "events of pod kube-system/kube-sched"])
      assert.ok(logs.includes(part), part);
    assert.doesNotMatch(logs, /Starting kube-apiserver|another|apid says|Cannot be read/);
    const { message } = withEvidence(run, new UpgradeError("BACKUP_MISSING").withAdvice("Undo."));
    assert.match(message, new RegExp(`Undo\\.\n.*read-backup ${(await saved()).join()}\n`));
    assert.doesNotMatch(JSON.stringify([message, ports.reporter.lines]), /hunter2/);
  });

  it("saves once per boot, also over a retry that has no backup yet", async () => {
    const { engine, ports, settle, save, saved } = await backedUp();
    const first = await save();
    ports.talos.kernelLog = () => Promise.resolve("later");
    await settle(saveEvidence(await engine.begin(), node));
    assert.deepEqual([await save(), (await saved()).length], [first, 1]);
    ports.talos.bootId = () => Promise.resolve("another");
    await save();
    assert.equal((await saved()).length, 2);
  });

  it("is bounded in time and size, and keeps what it could read", async () => {
    const { ports, clock, save } = await backedUp();
    const kernelLog = () => Promise.resolve(`${"é".repeat(2_000_000)}panic`);
    Object.assign(ports.talos, { bootId: hang, containers: hang, serviceLog: hang, kernelLog });
    Object.assign(ports.kubernetes, { podsOnNode: hang, objects: deny });
    const started = clock.now();
    const logs = await save();
    assert.ok(clock.now() - started <= 35_000);
    assert.ok(Buffer.byteLength(logs) < 140_000);
    assert.match(logs, /forbidden[^]*épanic/);
  });

  for (const [what, writeStream] of Object.entries({ hangs: hang, fails: deny }))
    it(`only warns if the store ${what}`, async () => {
      const { ports, run, save } = await backedUp();
      Object.assign(ports.files, { writeStream });
      await save();
      const error = new UpgradeError("BACKUP_MISSING");
      assert.equal(withEvidence(run, error), error);
      assert.equal(ports.reporter.lines.at(-1)?.kind, "warn");
    });

  for (const stores of [[], [remote]])
    it(`keeps them for as long as their backup, with ${stores.length} stores`, async () => {
      const { ports, run, settle, save, saved } = await backedUp(stores);
      await save();
      await settle(ports.clock.sleep(7 * 3_600_000));
      await settle(backUpEtcd.action(run));
      for (const newest of [2, 1]) {
        await retainBackups(ports, {
          clusterUid: run.snapshot.clusterUid,
          clusterName: run.clusterName,
          directory: run.request.backupDirectory,
          storage: { stores, retention: { newest, youngerThanMs: 0, perVersionPair: false } },
          needed: run.neededBackups,
          accepted: "",
        });
        assert.equal((await saved()).length, newest - 1);
      }
    });

  it("saves nothing without a key", async () => {
    const { ports, save, saved } = await backedUp();
    ports.talos.machineConfiguration = deny;
    await save();
    assert.deepEqual(await saved(), []);
    assert.equal(ports.reporter.lines.at(-1)?.kind, "warn");
  });
});
