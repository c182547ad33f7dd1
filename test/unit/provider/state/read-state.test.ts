import assert from "node:assert/strict";
import type { LeaseFacts } from "../../../../provider/ports/leases";
import {
  neededBackups,
  deriveState,
  readRecords,
  readState,
  knownBackups,
} from "../../../../provider/state/read-state";
import { type LeaseRecord, recordText } from "../../../../provider/state/run-record";
import { memoryFiles } from "../../../../simulator/in-process/memory-files";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { memoryJournals } from "../lifecycle/support/memory-journals";
import { buildAnnotatedNode, buildRecord, freeLease, buildUpgradeState } from "./build-record";
import { nextImage } from "../plan/fallbacks/fallbacks-builder";

const request = buildRequest();
const snapshot = buildSnapshot();
const { clusterUid } = snapshot;
const journalKey = "kube-system/pulumi-talos-upgrade-journal";

/** A Lease with this record, and a ConfigMap of an earlier release. */
function sources({ lease, journal }: { lease?: LeaseRecord | string; journal?: LeaseRecord }) {
  const found = lease && { ...freeLease(lease), uid: "u", resourceVersion: "1" };
  const journals = memoryJournals();
  if (journal !== undefined) journals.all.set(journalKey, recordText(journal));
  const read = (): Promise<LeaseFacts | undefined> => Promise.resolve(found || undefined);
  return { request, cluster: { leases: { read }, journals }, files: memoryFiles() };
}

const unavailable = { read: () => Promise.reject(new Error("503")) };

describe("readRecords", () => {
  const read = async (given: Parameters<typeof sources>[0]) => {
    const { removals, ...earlier } = await readRecords(sources(given)).runsOn(clusterUid);
    return { ...earlier, removals: removals.length };
  };
  const nothing = {
    unfinished: [],
    annotated: [],
    rejected: [],
    rollouts: [],
    unread: [],
    removals: 0,
    pause: undefined,
  };
  const nodes = [buildAnnotatedNode({ fallback: "fallback" })];
  const left = buildRecord({ clusterUid, nodes, unread: ["another could not be read"] });

  for (const [name, given, expected] of [
    ["nothing without a Lease", {}, nothing],
    [
      "an unfinished run and the records that it could not read",
      { lease: left },
      { ...nothing, unfinished: [left], annotated: nodes, unread: left.unread },
    ],
    [
      "only the nodes of a successful run",
      { lease: { ...left, hasSucceeded: true } },
      { ...nothing, annotated: nodes },
    ],
    ["nothing for another cluster", { lease: { ...left, clusterUid: "another" } }, nothing],
    [
      "the reason for an unreadable record",
      { lease: "{" },
      { ...nothing, unread: ["the Lease kube-system/pulumi-talos-upgrade had no readable record"] },
    ],
    [
      "a run in the format of an earlier release, with its removal",
      { journal: left },
      { ...nothing, unfinished: [left], annotated: nodes, unread: left.unread, removals: 1 },
    ],
  ] as const) {
    it(`returns ${name}`, async () => {
      assert.deepEqual(await read(given), expected);
    });
  }

  it("merges a node's annotations from both locations, preferring the Lease", async () => {
    const [lease, journal] = [
      { attempt: "attempt" },
      { attempt: "older", fallback: "fallback" },
    ].map((annotations) => buildRecord({ clusterUid, nodes: [buildAnnotatedNode(annotations)] }));
    assert.ok(lease && journal);
    const both = buildAnnotatedNode({ attempt: "attempt", fallback: "fallback" });
    assert.deepEqual((await read({ lease, journal })).annotated, [both]);
  });

  it("reports an unreadable lease", async () => {
    const { unread } = await readRecords({
      ...sources({}),
      cluster: { journals: memoryJournals(), leases: unavailable },
    }).runsOn(clusterUid);
    assert.deepEqual(unread, ["the Lease kube-system/pulumi-talos-upgrade could not be read: 503"]);
  });
});

describe("readState", () => {
  it("returns the snapshot and the earlier runs", async () => {
    const record = buildRecord({ clusterUid });
    const observe = () => Promise.resolve(snapshot);
    const read = await readState(sources({ lease: record }), observe, undefined);
    assert.equal(read.snapshot, snapshot);
    assert.deepEqual(read.state.unfinished, [record]);
  });

  it("fails only if the observation fails", async () => {
    const failing = {
      ...sources({}),
      cluster: { leases: unavailable, journals: { ...memoryJournals(), ...unavailable } },
    };
    const observing = readState(failing, () => Promise.reject(new Error("away")), undefined);
    await assert.rejects(observing, /away/);
    const seen = await readState(failing, () => Promise.resolve(snapshot), undefined);
    assert.equal(seen.state.unread.length, 2);
  });
});

describe("deriveState", () => {
  const fallback = {
    node: "demo-worker-1",
    kind: "old-slot",
    image: nextImage,
    bootId: "b",
  } as const;
  const lastRun = { result: "failed", time: "2026-11-23T10:00:00Z" } as const;
  const facts = { fallbacks: [fallback], versionHistory: { talos: [], kubernetes: [], lastRun } };

  for (const [name, stored, applies] of [
    ["of this cluster", { ...facts, clusterUid }, true],
    ["that names no cluster", { ...facts, clusterUid: undefined }, true],
    ["of a cluster that this one replaced", { ...facts, clusterUid: "another" }, false],
    ["that is not available", undefined, false],
  ] as const)
    it(`${applies ? "uses" : "ignores"} state ${name}`, () => {
      const { fallbacks, unresolved } = deriveState(buildUpgradeState(snapshot), snapshot, stored);
      assert.deepEqual([fallbacks, unresolved.isUnverified], [applies ? [fallback] : [], applies]);
    });

  it("has the patches and the fallbacks of the records", () => {
    const nodes = [buildAnnotatedNode({ fallback: JSON.stringify(fallback) })];
    const state = buildUpgradeState(
      snapshot,
      buildRecord({ patches: ["1.12.9"], nodes }),
      buildRecord(),
    );
    assert.deepEqual(
      [state.patches, state.fallbacks],
      [["1.12.9"], [{ ...fallback, isHint: true }]],
    );
  });
});

describe("neededBackups", () => {
  const records = [
    buildRecord({ backup: "/backups/demo-2.snapshot", neededBackups: ["demo-1", "demo-0"] }),
    buildRecord({ backup: "s3://bucket/demo-1.snapshot.age" }),
    buildRecord({ backup: undefined }),
  ];
  const earlier = buildUpgradeState(snapshot, ...records);

  it("lists the backups of all unfinished runs without duplicates", async () => {
    assert.deepEqual(await neededBackups(earlier), ["demo-2", "demo-1", "demo-0"]);
  });

  it("rejects if a record was unreadable, while knownBackups still lists the rest", async () => {
    const unread = ["the Lease a/b could not be read: 503", "/srv/j.json had no readable record"];
    await assert.rejects(neededBackups({ ...earlier, unread }), {
      message: `an unfinished run may need them: ${unread.join("; ")}`,
    });
    assert.deepEqual(knownBackups(earlier), ["demo-2", "demo-1", "demo-0"]);
  });
});
