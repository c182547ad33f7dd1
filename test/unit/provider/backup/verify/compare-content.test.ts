import assert from "node:assert/strict";
import fc from "fast-check";
import type { DatabaseContent } from "../../../../../provider/backup/verify/read-content";
import type { CountedResource, ObjectCount } from "../../../../../provider/ports/object-counts";
import {
  ageOf,
  comparedPrefixes,
  differencesAfterRestore,
  differencesIn,
} from "../../../../../provider/backup/verify/compare-content";

const content: DatabaseContent = {
  revision: 100,
  compactedRevision: 50,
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
  it("are none for a snapshot of this cluster, taken in between", () => {
    assert.deepEqual(differencesIn(content, { before, after, memberIds }), []);
  });

  it("tell a snapshot that is newer than the look after it, and none that is older than the one before", () => {
    const around = { before, after, memberIds };
    assert.deepEqual(differencesIn({ ...content, revision: 90 }, around), []);
    assert.deepEqual(differencesIn({ ...content, revision: 112 }, around), [
      "its revision 112 is newer than 111, which etcd had after it was taken",
    ]);
  });

  it("tell a snapshot of another cluster by its members; one in common will do", () => {
    const strange = differencesIn({ ...content, memberIds: ["d4"] }, { before, after, memberIds });
    assert.deepEqual(strange, [
      "it lists no member of this cluster's etcd, so it belongs to another cluster",
    ]);
    assert.deepEqual(differencesIn(content, { before, after, memberIds: [] }), []);
  });

  it("tell what is missing, by kind", () => {
    const more = [...before, counted("secrets", 400, 92)];
    assert.deepEqual(differencesIn(content, { before: more, after, memberIds }), [
      "it holds 0 secrets, and the cluster has 400",
    ]);
  });

  it("need a revision to compare with", () => {
    assert.match(
      differencesIn(content, { before: [], after, memberIds }).join(),
      /reports no revision/,
    );
  });

  it("are none for any history between two looks, and some as soon as one look does not fit", () => {
    // Each step creates an object, removes one, or writes something else.
    const steps = fc.array(fc.constantFrom(1, -1, 0), { minLength: 3, maxLength: 60 });
    fc.assert(
      fc.property(steps, fc.nat(), fc.nat(), fc.nat(), (changes, a, b, c) => {
        const [first, taken, last] = [a, b, c]
          .map((at) => at % changes.length)
          .sort((x, y) => x - y) as [number, number, number];
        const at = (index: number) =>
          1_000 + changes.slice(0, index).reduce((sum: number, change) => sum + change, 0);
        const look = (index: number) => [counted("namespaces", at(index), index + 1)];
        const snapshot = {
          ...content,
          revision: taken + 1,
          counts: { "/registry/namespaces/": at(taken) },
        };
        const around = { before: look(first), after: look(last), memberIds };
        assert.deepEqual(differencesIn(snapshot, around), []);
        const lost = { ...snapshot, counts: { "/registry/namespaces/": at(taken) - 200 } };
        assert.notDeepEqual(differencesIn(lost, around), []);
      }),
    );
  });
});

describe("ageOf", () => {
  it("tells a snapshot that is older than the look before it", () => {
    assert.equal(ageOf({ ...content, revision: 91 }, { before }), undefined);
    assert.equal(
      ageOf({ ...content, revision: 90 }, { before }),
      "its revision 90 is older than 91, which etcd had before it was taken",
    );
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
  it("are none where the same is served", () => {
    assert.deepEqual(differencesAfterRestore(file, { ...file }), []);
  });

  it("tell all that is missing, or too much", () => {
    const served = { keys: 29, counts: { "/registry/pods/": 13 } };
    assert.deepEqual(differencesAfterRestore(file, served), [
      "restored, it serves 29 keys of 30",
      "restored, it serves 13 keys below /registry/pods/ of 12",
      "restored, it serves 0 keys below /registry/secrets/ of 4",
    ]);
  });
});
