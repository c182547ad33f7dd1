import assert from "node:assert/strict";
import { readStacks, readStackState } from "../../../../provider/gate/stack-state";

const type = "pulumi-nodejs:dynamic/talos:TalosClusterVersion";
const cluster = (name: string, more: object = {}) => ({
  urn: `urn:pulumi:canary::project::${type}::${name}`,
  type,
  ...more,
});

/** Each cluster as its name, with `*` if it is being updated, or else the kind of the result. */
function summarize(resources: readonly object[], pending: readonly object[] = []): string {
  const text = JSON.stringify({ deployment: { resources, pending_operations: pending } });
  const state = readStackState({ kind: "state", text });
  if (state.kind !== "clusters") return state.kind;
  return state.clusters.map(({ name, isUpdating }) => `${name}${isUpdating ? "*" : ""}`).join(" ");
}

describe("readStackState", () => {
  const operation = (kind: string, resource: object) => ({ type: kind, resource });
  const newer = cluster("b", { outputs: { schemaVersion: 2 } });
  const states: readonly [string, resources: object[], pending: object[], string][] = [
    ["a name with separators", [cluster("a::b")], [], "a::b"],
    ["both resource types", [cluster("a"), cluster("b", { type: type.slice(0, -14) })], [], "a b"],
    ["a child's type", [cluster("a", { type: `${type}Child` })], [], ""],
    ["another package's type", [cluster("a", { type: `other-${type}` })], [], ""],
    ["a replaced resource", [cluster("a", { delete: true }), cluster("b")], [], "b"],
    ["an update in progress", [cluster("a")], [operation("updating", cluster("a"))], "a*"],
    ["a creation in progress", [], [operation("creating", cluster("a"))], "a*"],
    ["a killed and a later creation", [cluster("a")], [operation("creating", cluster("a"))], "a"],
    ["the creation of something else", [], [operation("creating", { urn: "other" })], ""],
    ["the current schema", [cluster("a", { outputs: { schemaVersion: 1 } })], [], "a"],
    ["one cluster of a newer schema", [cluster("a"), newer], [], "unreadable"],
  ];
  for (const [what, resources, pending, expected] of states)
    it(`finds "${expected}" for ${what}`, () => {
      assert.equal(summarize(resources, pending), expected);
    });

  it("passes on why a stack could not be exported", () => {
    const failed = { kind: "unreadable", reason: "no such stack" } as const;
    assert.deepEqual(readStackState(failed), failed);
  });

  it("cannot read an export that is not JSON", () => {
    assert.equal(readStackState({ kind: "state", text: "error" }).kind, "unreadable");
  });

  it("keeps a fallback whose node has no name", () => {
    const resources = [cluster("a", { outputs: { fallbacks: [{ node: "worker-1" }, {}] } })];
    const text = JSON.stringify({ deployment: { resources } });
    const state = readStackState({ kind: "state", text });
    assert.ok(state.kind === "clusters");
    assert.deepEqual(
      state.clusters[0]?.fallbacks.map(({ node }) => node),
      ["worker-1", "a node"],
    );
  });
});

describe("readStacks", () => {
  it("reads each stack once, and four at a time", async () => {
    const stacks = ["a", "b", "c", "d", "e", "f"];
    let [started, finished, most] = [0, 0, 0];
    const results = await readStacks([...stacks, "a"], async (stack) => {
      most = Math.max(most, (started += 1) - finished);
      await Promise.resolve();
      finished += 1;
      return stack.toUpperCase();
    });
    assert.deepEqual([started, most], [6, 4]);
    assert.deepEqual(
      [...results].map((entry) => entry.join("")).sort(),
      "aA bB cC dD eE fF".split(" "),
    );
  });
});
