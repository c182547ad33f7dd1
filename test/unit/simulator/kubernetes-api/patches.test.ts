import assert from "node:assert/strict";
import fc from "fast-check";
import {
  applyPatch,
  identityIn,
  jsonPatch,
  mergePatch,
  strategicMergePatch,
} from "../../../../simulator/kubernetes-api/patches";

describe("applyPatch", () => {
  // What is there, what is applied, what was applied before, and what comes of it.
  const cases: Readonly<Record<string, readonly [object, object, object | undefined, object]>> = {
    "keeps what others set": [
      { metadata: { uid: "1" }, spec: { replicas: 2 } },
      { spec: { paused: true } },
      undefined,
      { metadata: { uid: "1" }, spec: { replicas: 2, paused: true } },
    ],
    "removes what it applied before and no longer does": [
      { data: { a: "1", b: "2", c: "3" } },
      { data: { a: "1" } },
      { data: { a: "1", b: "2" } },
      { data: { a: "1", c: "3" } },
    ],
    "merges lists by identity, keeps items of others and drops its own former ones": [
      { env: [{ name: "mine" }, { name: "former" }, { name: "theirs" }] },
      { env: [{ name: "mine", value: "x" }] },
      { env: [{ name: "mine" }, { name: "former" }] },
      { env: [{ name: "mine", value: "x" }, { name: "theirs" }] },
    ],
  };
  for (const [name, [live, applied, before, expected]] of Object.entries(cases))
    it(name, () => assert.deepEqual(applyPatch(live, applied, before), expected));

  it("has all that is applied, and changes nothing a second time", () => {
    const value = fc.dictionary(
      fc.constantFrom("a", "b", "containers"),
      fc.oneof(
        fc.string(),
        fc.array(fc.record({ name: fc.constantFrom("x", "y") }, { noNullPrototype: true })),
      ),
      { noNullPrototype: true },
    );
    fc.assert(
      fc.property(value, value, (live, applied) => {
        const once = applyPatch(live, applied, undefined);
        assert.deepEqual(applyPatch(once, applied, applied), once);
        assert.ok(Object.keys(applied).every((key) => key in (once as object)));
      }),
    );
  });
});

describe("jsonPatch", () => {
  const cases: Readonly<Record<string, readonly [object, readonly object[], object]>> = {
    "adds, replaces and removes": [
      { a: { b: 1 }, list: [1, 3] },
      [
        { op: "add", path: "/a/c", value: 2 },
        { op: "add", path: "/list/1", value: 2 },
        { op: "add", path: "/list/-", value: 4 },
        { op: "replace", path: "/a/b", value: "x" },
        { op: "remove", path: "/list/0" },
      ],
      { a: { b: "x", c: 2 }, list: [2, 3, 4] },
    ],
    "moves, copies and tests": [
      { a: 1 },
      [
        { op: "test", path: "/a", value: 1 },
        { op: "copy", from: "/a", path: "/b" },
        { op: "move", from: "/a", path: "/c" },
      ],
      { b: 1, c: 1 },
    ],
    "reads escaped keys": [
      { annotations: { "talos.dev/cordoned": "true" } },
      [{ op: "remove", path: "/annotations/talos.dev~1cordoned" }],
      { annotations: {} },
    ],
  };
  for (const [name, [target, patch, expected]] of Object.entries(cases))
    it(name, () => {
      const before = structuredClone(target);
      assert.deepEqual(jsonPatch(target, patch), expected);
      assert.deepEqual(target, before);
    });

  it("refuses what does not hold or is not there", () => {
    const refused = (op: object): void =>
      assert.throws(() => jsonPatch({ a: 1 }, [op]), /testing value|does not exist|unknown/);
    refused({ op: "test", path: "/a", value: 2 });
    refused({ op: "remove", path: "/b" });
    refused({ op: "replace", path: "/b", value: 1 });
    refused({ op: "add", path: "/b/c", value: 1 });
    refused({ op: "frobnicate", path: "/a" });
    assert.throws(() => jsonPatch({}, {}), /list of operations/);
  });
});

describe("identityIn", () => {
  it("identifies containers by name and ports by number and protocol", () => {
    const container = identityIn("containers");
    assert.equal(container?.({ name: "a", image: "x" }), container?.({ name: "a", image: "y" }));
    const port = identityIn("ports");
    assert.equal(port?.({ port: 53 }), port?.({ port: 53, protocol: "TCP" }));
    assert.notEqual(port?.({ port: 53 }), port?.({ port: 53, protocol: "UDP" }));
  });

  it("takes finalizers as a set and other lists as a whole", () => {
    assert.equal(identityIn("finalizers")?.("a"), '"a"');
    assert.equal(identityIn("tolerations"), undefined);
    assert.equal(identityIn("command"), undefined);
  });
});

describe("mergePatch", () => {
  it("passes the examples of RFC 7396", () => {
    assert.deepEqual(mergePatch({ a: "b", b: "c" }, { a: null }), { b: "c" });
    assert.deepEqual(mergePatch({ a: { b: "c" } }, { a: { b: "d", c: null } }), { a: { b: "d" } });
    assert.deepEqual(mergePatch({ a: [{ b: "c" }] }, { a: [1] }), { a: [1] });
    assert.deepEqual(mergePatch({ a: "foo" }, "bar"), "bar");
    assert.deepEqual(mergePatch({}, { a: { bb: { ccc: null } } }), { a: { bb: {} } });
  });

  it("changes nothing a second time, and never its arguments", () => {
    const value = fc.dictionary(fc.constantFrom("a", "b", "c"), fc.jsonValue({ maxDepth: 2 }), {
      noNullPrototype: true,
    });
    fc.assert(
      fc.property(value, value, (target, patch) => {
        const before = structuredClone(target);
        const once = mergePatch(target, patch);
        assert.deepEqual(mergePatch(once, patch), once);
        assert.deepEqual(target, before);
      }),
    );
  });
});

describe("strategicMergePatch", () => {
  const node = { spec: { podCIDR: "10.244.0.0/24" }, metadata: { labels: { a: "b" } } };
  const cordoned = { ...node, spec: { ...node.spec, unschedulable: true } };
  const containers = [{ name: "a" }, { name: "b" }];
  const cases: Readonly<Record<string, readonly [object, object, object]>> = {
    "cordons as talosctl does and keeps the rest": [
      node,
      { spec: { unschedulable: true } },
      cordoned,
    ],
    "takes a cordon back": [cordoned, { spec: { unschedulable: null } }, node],
    "merges lists by identity": [
      { containers: [{ name: "a", image: "1", env: [] }, { name: "b" }] },
      { containers: [{ name: "a", image: "2" }, { name: "c" }] },
      { containers: [{ name: "a", image: "2", env: [] }, { name: "b" }, { name: "c" }] },
    ],
    "deletes by directive": [
      { containers },
      { containers: [{ name: "a", $patch: "delete" }] },
      { containers: [{ name: "b" }] },
    ],
    "replaces a list by directive": [
      { containers },
      { containers: [{ $patch: "replace" }, { name: "c" }] },
      { containers: [{ name: "c" }] },
    ],
    "replaces an object by directive": [{ a: 1 }, { $patch: "replace", b: 2 }, { b: 2 }],
    "removes values of a set and ignores the order hints": [
      { finalizers: ["a", "b"] },
      { "$deleteFromPrimitiveList/finalizers": ["a"], "$setElementOrder/finalizers": ["b"] },
      { finalizers: ["b"] },
    ],
    "replaces lists without identity": [{ command: ["a"] }, { command: ["b"] }, { command: ["b"] }],
  };
  for (const [name, [target, patch, expected]] of Object.entries(cases))
    it(name, () => assert.deepEqual(strategicMergePatch(target, patch), expected));
});
