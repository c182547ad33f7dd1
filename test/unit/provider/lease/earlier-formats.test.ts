import assert from "node:assert/strict";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PortError } from "../../../../provider/ports";
import { journalKey } from "../../../../provider/ports/leases";
import { readEarlierFormats } from "../../../../provider/lease/earlier-formats";
import { type LeaseRecord, recordText } from "../../../../provider/lease/lease-record";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { buildRequest } from "../../../support/request-builder";
import { memoryJournals } from "../lifecycle/support/memory-journals";
import { buildMarkedNode, buildRecord } from "./build-record";

const clusterUid = "uid-1";

/** As an earlier release wrote it: with `isShared` where the cluster had it, too. */
const journalOf = (runId: string, facts: Partial<LeaseRecord> = {}, isShared = false): string => {
  const run = { ...buildRecord().run, runId };
  const record = JSON.parse(recordText(buildRecord({ clusterUid, run, ...facts }))) as object;
  return JSON.stringify({ ...record, isShared }, undefined, 2);
};

describe("readEarlierFormats", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "journal-test-"));
  });
  afterEach(() => {
    rmSync(folder, { recursive: true });
  });

  const file = () => join(folder, `journal-${clusterUid}.json`);

  async function read(texts: { readonly map?: string; readonly file?: string }, failure?: Error) {
    const request = buildRequest({ backupDirectory: folder });
    const journals = memoryJournals();
    const key = journalKey(request.lease);
    if (texts.map !== undefined) journals.all.set(`${key.namespace}/${key.name}`, texts.map);
    if (texts.file !== undefined) writeFileSync(file(), texts.file);
    if (failure !== undefined) journals.read = () => Promise.reject(failure);
    const found = await readEarlierFormats({ request, clusterUid, journals, files: systemFiles });
    return { journals, found };
  }

  const nodes = [buildMarkedNode({ attempt: "attempt", fallback: "fallback" })];
  const one = journalOf("one", { nodes }, true);
  for (const [name, texts, unfinished] of [
    ["none where nothing is", {}, []],
    ["one that lies in both places once", { map: one, file: one }, ["one"]],
    ["one that the cluster never had", { map: one, file: journalOf("two") }, ["one", "two"]],
    ["none that was made up for since", { file: one }, []],
    [
      "none in whose place the cluster has a later one",
      { map: journalOf("two"), file: one },
      ["two"],
    ],
    ["that of a file where the ConfigMap says nothing", { map: "{", file: one }, ["one"]],
  ] as const) {
    it(`tells of unfinished runs: ${name}`, async () => {
      const { found } = await read(texts);
      const told = found.flatMap(({ record }) =>
        record === undefined || record.hasEndedWell ? [] : record.run.runId,
      );
      assert.deepEqual(told, unfinished);
    });
  }

  it("knows the nodes of a file for ever, but no attempt whose end others may have seen", async () => {
    const { found } = await read({ file: one });
    assert.deepEqual(
      found.flatMap(({ record }) => record?.nodes ?? []),
      [buildMarkedNode({ fallback: "fallback" })],
    );
  });

  it("tells of what it cannot read, and takes a ConfigMap that it may not read for none", async () => {
    const unread = async (...given: Parameters<typeof read>) =>
      (await read(...given)).found.flatMap((each) => each.unread);
    assert.deepEqual(await unread({ map: "{}", file: "cut {" }), [
      "the ConfigMap kube-system/pulumi-talos-upgrade-journal had no readable record",
      `${file()} had no readable record`,
    ]);
    const refused = new PortError({ kind: "not-permitted", message: "forbidden" });
    assert.deepEqual(await unread({ file: one }, refused), []);
    const [silent] = await unread({ file: one }, new Error("503"));
    assert.match(silent ?? "", /^the ConfigMap \S+ could not be read: 503$/);
  });

  it("takes away what is there, and nothing else", async () => {
    assert.ok((await read({})).found.every(({ remove }) => remove === undefined));
    const { journals, found } = await read({ map: one, file: "cut {" });
    for (const { remove } of found) await remove?.();
    assert.deepEqual([journals.all.size, existsSync(file())], [0, false]);
  });

  it("reads no file that is too large or endless", async () => {
    const found = async () => (await read({})).found.filter(({ remove }) => remove !== undefined);
    writeFileSync(file(), "x".repeat(300_000));
    assert.deepEqual(await found(), []);
    symlinkSync("/dev/zero", `${folder}/endless`);
    renameSync(`${folder}/endless`, file());
    assert.deepEqual(await found(), []);
  });

  it("is led to no other folder by the UID of a cluster", async () => {
    const request = buildRequest({ backupDirectory: join(folder, "backups") });
    writeFileSync(join(folder, "passwd.json"), one);
    const places = { request, journals: memoryJournals(), files: systemFiles };
    const found = await readEarlierFormats({ ...places, clusterUid: "/../../passwd" });
    assert.ok(found.every(({ record }) => record === undefined));
    assert.deepEqual(readdirSync(folder), ["passwd.json"]);
  });
});
