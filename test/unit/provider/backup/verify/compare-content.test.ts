import assert from "node:assert/strict";
import fc from "fast-check";
import type { DatabaseContent } from "../../../../../provider/backup/verify/read-content";
import type { CountedResource, ObjectCount } from "../../../../../provider/ports/object-counts";
import {
  stalenessOf,
  comparedPrefixes,
  differencesAfterRestore,
  differencesIn,
} from "../../../../../provider/backup/verify/compare-content";
import { assertLike } from "../../../../support/assert-like";

const content: DatabaseContent = {
  revision: 100,
  etcdVersion: "3.6.0",
  memberIds: ["a1", "b2"],
  keys: 12,
  counts: { "/registry/namespaces/": 5, "/registry/minions/": 3, "/registry/services/specs/": 4 },
};

function counted(resource: CountedResource, count: number, revision: number): ObjectCount {
  return { resource, count, revision };
}

const before = [counted("namespaces", 5, 90), counted("nodes", 3, 91)];
const after = [counted("namespaces", 5, 110), counted("services", 4, 111)];

const memberIds = ["00000000000000a1", "00000000000000c3"];

describe("differencesIn", () => {
  it("finds none for a snapshot of this cluster taken between the counts", () => {
    assert.deepEqual(differencesIn(content, { before, after, memberIds }), []);
  });

  it("reports a snapshot newer than the later count, but not a stale one", () => {
    const around = { before, after, memberIds };
    assert.deepEqual(differencesIn({ ...content, revision: 90 }, around), []);
    assertLike(differencesIn({ ...content, revision: 112 }, around), ["… 112 is newer than 111 …"]);
  });

  it("reports a snapshot without any member in common with the cluster", () => {
    const strange = differencesIn({ ...content, memberIds: ["d4"] }, { before, after, memberIds });
    assertLike(strange, ["… another cluster"]);
    assert.deepEqual(differencesIn(content, { before, after, memberIds: [] }), []);
  });

  it("reports mismatched counts by resource", () => {
    const more = [...before, counted("secrets", 400, 92)];
    assert.deepEqual(differencesIn(content, { before: more, after, memberIds }), [
      "it contains 0 secrets, but the cluster has 400",
    ]);
  });

  it("requires a revision to compare with", () => {
    assert.match(
      differencesIn(content, { before: [], after, memberIds }).join(),
      /reports no revision/,
    );
  });

  it("accepts any history between two counts, and detects lost objects", () => {
    // Each step creates an object, removes one, or writes something else.
    const steps = fc.array(fc.constantFrom(1, -1, 0), { minLength: 3, maxLength: 60 });
    fc.assert(
      fc.property(steps, fc.nat(), fc.nat(), fc.nat(), (changes, a, b, c) => {
        const [first, taken, last] = [a, b, c]
          .map((at) => at % changes.length)
          .sort((x, y) => x - y) as [number, number, number];
        const at = (index: number) =>
          1_000 + changes.slice(0, index).reduce((sum: number, change) => sum + change, 0);
        const countsAt = (index: number) => [counted("namespaces", at(index), index + 1)];
        const snapshot = {
          ...content,
          revision: taken + 1,
          counts: { "/registry/namespaces/": at(taken) },
        };
        const around = { before: countsAt(first), after: countsAt(last), memberIds };
        assert.deepEqual(differencesIn(snapshot, around), []);
        const lost = { ...snapshot, counts: { "/registry/namespaces/": at(taken) - 200 } };
        assert.notDeepEqual(differencesIn(lost, around), []);
      }),
    );
  });
});

describe("stalenessOf", () => {
  it("reports a snapshot older than the earlier count", () => {
    assert.equal(stalenessOf({ ...content, revision: 91 }, { before }), undefined);
    assertLike(stalenessOf({ ...content, revision: 90 }, { before }), "… 90 is older than 91 …");
  });
});

describe("comparedPrefixes", () => {
  it("do not begin with one another", () => {
    for (const prefix of comparedPrefixes) {
      assert.equal(comparedPrefixes.filter((other) => prefix.startsWith(other)).length, 1);
    }
  });
});

const file = { keys: 30, counts: { "/registry/pods/": 12, "/registry/secrets/": 4 } };

describe("differencesAfterRestore", () => {
  it("finds none if the restored etcd matches", () => {
    assert.deepEqual(differencesAfterRestore(file, { ...file }), []);
  });

  it("reports every missing or extra key count", () => {
    const served = { keys: 29, counts: { "/registry/pods/": 13 } };
    assertLike(differencesAfterRestore(file, served), [
      "the restored etcd has 29 of 30 keys",
      "… 13 of 12 keys under /registry/pods/",
      "… 0 of 4 keys under /registry/secrets/",
    ]);
  });
});
