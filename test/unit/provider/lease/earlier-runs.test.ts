import assert from "node:assert/strict";
import type { LeaseFacts } from "../../../../provider/ports/leases";
import {
  type EarlierRuns,
  neededBackups,
  observeAfterRuns,
  readEarlierRuns,
  toldBackups,
} from "../../../../provider/lease/earlier-runs";
import { type LeaseRecord, recordText } from "../../../../provider/lease/lease-record";
import { memoryFiles } from "../../../../simulator/in-process/memory-files";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { memoryJournals } from "../lifecycle/support/memory-journals";
import { buildMarkedNode, buildRecord, freeLease } from "./build-record";

const request = buildRequest();
const snapshot = buildSnapshot();
const { clusterUid } = snapshot;
const journalKey = "kube-system/pulumi-talos-upgrade-journal";

/** A lease with this record, and a ConfigMap of an earlier release. */
function places({ lease, journal }: { lease?: LeaseRecord | string; journal?: LeaseRecord }) {
  const found = lease && { ...freeLease(lease), uid: "u", resourceVersion: "1" };
  const journals = memoryJournals();
  if (journal !== undefined) journals.all.set(journalKey, recordText(journal));
  const read = (): Promise<LeaseFacts | undefined> => Promise.resolve(found || undefined);
  return { leases: { read }, journals, files: memoryFiles() };
}

const silent = { read: () => Promise.reject(new Error("503")) };

describe("readEarlierRuns", () => {
  const read = async (given: Parameters<typeof places>[0]) => {
    const { removals, ...earlier } = await readEarlierRuns(request, clusterUid, places(given));
    return { ...earlier, removals: removals.length };
  };
  const nothing = { records: [], nodes: [], unread: [], removals: 0 };
  const nodes = [buildMarkedNode({ fallback: "fallback" })];
  const left = buildRecord({ clusterUid, nodes, unread: ["another could not be read"] });

  for (const [name, given, expected] of [
    ["nothing where there is no lease", {}, nothing],
    [
      "a run that did not finish, and what it could not read",
      { lease: left },
      { ...nothing, records: [left], nodes, unread: left.unread },
    ],
    [
      "only the nodes of a run that ended well",
      { lease: { ...left, hasEndedWell: true } },
      { ...nothing, nodes },
    ],
    ["nothing of another cluster", { lease: { ...left, clusterUid: "another" } }, nothing],
    [
      "that a record cannot be read",
      { lease: "{" },
      { ...nothing, unread: ["the lease kube-system/pulumi-talos-upgrade had no readable record"] },
    ],
    [
      "a run of an earlier release as well, to be taken away",
      { journal: left },
      { records: [left], nodes, unread: left.unread, removals: 1 },
    ],
  ] as const) {
    it(`tells ${name}`, async () => {
      assert.deepEqual(await read(given), expected);
    });
  }

  it("joins what both places tell of a node, the word of the lease first", async () => {
    const [lease, journal] = [
      { attempt: "attempt" },
      { attempt: "older", fallback: "fallback" },
    ].map((marks) => buildRecord({ clusterUid, nodes: [buildMarkedNode(marks)] }));
    assert.ok(lease && journal);
    const both = buildMarkedNode({ attempt: "attempt", fallback: "fallback" });
    assert.deepEqual((await read({ lease, journal })).nodes, [both]);
  });

  it("says that a lease could not be read", async () => {
    const { unread } = await readEarlierRuns(request, clusterUid, {
      ...places({}),
      leases: silent,
    });
    assert.deepEqual(unread, ["the lease kube-system/pulumi-talos-upgrade could not be read: 503"]);
  });
});

describe("observeAfterRuns", () => {
  it("gives the cluster, and what runs have left on it", async () => {
    const record = buildRecord({ clusterUid });
    const observe = () => Promise.resolve(snapshot);
    const read = await observeAfterRuns(request, places({ lease: record }), observe);
    assert.equal(read.snapshot, snapshot);
    assert.deepEqual(read.earlier.records, [record]);
  });

  it("fails with the observation only", async () => {
    const failing = { ...places({}), leases: silent, journals: { ...memoryJournals(), ...silent } };
    const observing = observeAfterRuns(request, failing, () => Promise.reject(new Error("away")));
    await assert.rejects(observing, /away/);
    const seen = await observeAfterRuns(request, failing, () => Promise.resolve(snapshot));
    assert.equal(seen.earlier.unread.length, 2);
  });
});

describe("neededBackups", () => {
  const records = [
    buildRecord({ backup: "/backups/demo-2.snapshot", neededBackups: ["demo-1", "demo-0"] }),
    buildRecord({ backup: "s3://bucket/demo-1.snapshot.age" }),
    buildRecord({ backup: undefined }),
  ];
  const earlier: EarlierRuns = { records, nodes: [], unread: [], removals: [] };

  it("tells those of all unfinished runs, each once", async () => {
    assert.deepEqual(await neededBackups(earlier), ["demo-2", "demo-1", "demo-0"]);
  });

  it("tells nothing where a record was not read, and says why; what is known is told by toldBackups", async () => {
    const unread = ["the lease a/b could not be read: 503", "/srv/j.json had no readable record"];
    await assert.rejects(neededBackups({ ...earlier, unread }), {
      message: `an unfinished run may need them: ${unread.join("; ")}`,
    });
    assert.deepEqual(toldBackups({ records }), ["demo-2", "demo-1", "demo-0"]);
  });
});
