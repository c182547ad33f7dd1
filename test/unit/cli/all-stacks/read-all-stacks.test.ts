import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { describeStacks, exitCodeOf } from "../../../../cli/all-stacks/describe-stacks";
import { readAllStacks } from "../../../../cli/all-stacks/read-all-stacks";
import { buildResource, buildState } from "../../../support/stack-builder";
import { sampleError } from "../../../support/sample-error";
import { existingStack } from "../../../simulation/cases/existing-stack";

const old = { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" };
const behind = buildState([buildResource(old, { inputs: old })]);
const bumped = (after: string) =>
  `config:\n  fleet:talosVersion: 1.13.0\n  fleet:after: { stacks: [${after}], soak: 7d }\n`;

/** A project whose stacks have these states (undefined: unreadable) and files, on November 2. */
async function read(
  states: Record<string, string | undefined>,
  files: Record<string, string> = {},
  isListable = true,
) {
  const exported: string[] = [];
  let [active, mostActive] = [0, 0];
  const names = Object.keys(states).map((name) => ({ name: `org/fleet/${name}` }));
  const textOf = (path: string) =>
    path === "/srv/Pulumi.yaml"
      ? "name: fleet\nstackConfigDir: stacks\n"
      : files[/^\/srv\/stacks\/Pulumi\.(.+)\.yaml$/.exec(path)?.[1] ?? ""];
  const rows = await readAllStacks({
    directory: "/srv",
    files: {
      readText: (path) => Promise.resolve(textOf(path)),
      list: () =>
        Promise.resolve(
          Object.keys(files).map((name) => ({ name: `Pulumi.${name}.yaml` }) as never),
        ),
    },
    listStacks: () =>
      isListable
        ? Promise.resolve(JSON.stringify(names))
        : Promise.reject(sampleError("STACK_FILE_UNUSABLE")),
    warn: () => undefined,
    exportStack: async (stack) => {
      exported.push(stack);
      mostActive = Math.max(mostActive, (active += 1));
      await setImmediate();
      active -= 1;
      const text = states[stack.replace("org/fleet/", "")];
      return text ? { kind: "state", text } : { kind: "unreadable", reason: "denied\u001b[2J" };
    },
    now: () => Date.parse("2026-11-02T00:00:00Z"),
  });
  return { rows, exported, mostActive };
}

describe("status --all-stacks", () => {
  const canary = buildState([buildResource()]);

  it("has a few lines for each cluster if the table is wider than the terminal", async () => {
    const { rows } = await read({ prod: behind, canary }, { prod: bumped("canary") });
    assert.deepEqual(describeStacks(rows, 80).split("\n").slice(0, 6), [
      "canary: Talos 1.13.0, Kubernetes 1.35.1",
      "  Last result: succeeded 2026-11-01",
      "prod: Talos 1.12.0, Kubernetes 1.35.1",
      "  Pending:     Talos 1.13.0",
      "  Waiting for: canary until 2026-11-08T00:00:00Z",
      "  Last result: succeeded 2026-11-01",
    ]);
    assert.equal(describeStacks(rows, 120), describeStacks(rows));
  });

  it("distinguishes a rollback from an upgrade", async () => {
    const { up, state } = await existingStack({ controlPlanes: 1, workers: 0 });
    for (const [kubernetesVersion, expected] of [
      ["1.35.4", /succeeded/],
      ["1.35.1", /rolled back/],
      ["1.35.2", /succeeded/],
    ] as const) {
      assert.equal((await up({ kubernetesVersion, allow: ["downgrade"] })).code, "done");
      const { rows } = await read({ prod: buildState([buildResource(state.outputs)]) });
      assert.match(describeStacks(rows), expected);
    }
  });

  it("has a row for each cluster, and for a stack that is unreadable or empty", async () => {
    const lastRun = { result: "failed", time: "2026-11-01T10:00:00Z", code: "NODE_FELL_BACK" };
    const failed = buildResource({ versionHistory: { lastRun } }, { urn: "u::p::t::second" });
    const two = buildState([buildResource(), failed]);
    const { rows } = await read(
      { prod: behind, canary, denied: undefined, empty: buildState([]), last: behind, two },
      { prod: bumped("canary"), last: bumped("two") },
    );
    const text = describeStacks(rows);
    assert.deepEqual(
      text
        .split("\n")
        .slice(1, 8)
        .map((line) => line.split(/ {2,}/).join("|")),
      [
        "canary|1.13.0|1.35.1|-|-|succeeded 2026-11-01",
        "denied|-|-|-|-|unreadable",
        "empty|-|-|-|-|no cluster",
        "last|1.12.0|1.35.1|Talos 1.13.0|two (blocked)|succeeded 2026-11-01",
        "prod|1.12.0|1.35.1|Talos 1.13.0|canary until 2026-11-08T00:00:00Z|succeeded 2026-11-01",
        "two (cluster)|1.13.0|1.35.1|-|-|succeeded 2026-11-01",
        "two (second)|1.13.0|1.35.1|-|-|failed 2026-11-01 (NODE_FELL_BACK)",
      ],
    );
    assert.ok(text.includes("denied\\u001b[2J"));
    assert.deepEqual(
      rows.map((row) => exitCodeOf([row])),
      [0, 1, 0, 2, 2, 0, 1],
    );
  });

  it("shows nothing pending for a version that was applied to only some nodes", async () => {
    const { rows } = await read({ a: buildState([buildResource(old)]) }, { a: bumped("canary") });
    assert.equal(rows[0]?.pending, null);
  });

  it("gates the version of an override", async () => {
    const a = `${bumped("canary")}  fleet:overrides: [{ nodes: [gpu], talosVersion: 1.13.9 }]\n`;
    const [row] = (await read({ a: canary, canary }, { a })).rows;
    assert.deepEqual([row?.pending, row?.gate?.state], ["Talos 1.13.9", "waiting"]);
  });

  it("takes the names from the stack files if pulumi cannot list the stacks", async () => {
    const { rows } = await read({ canary }, { canary: "", damaged: "" }, false);
    assert.deepEqual(
      rows.map(({ stack, problem }) => [stack, problem === null]),
      [
        ["canary", true],
        ["damaged", false],
      ],
    );
    await assert.rejects(read({ canary }, {}, false), { code: "STACK_FILE_UNUSABLE" });
  });

  it("reports a stack file that cannot be parsed", async () => {
    const { rows } = await read({ canary }, { canary: "config: [\n" });
    assert.match(rows[0]?.problem ?? "", /^Pulumi\.canary\.yaml: /);
  });

  it("reads each stack once, however it is named, and only a few at a time", async () => {
    const names = Array.from({ length: 20 }, (_, index) => `prod-${index}`);
    const each = (value: string) => Object.fromEntries(names.map((name) => [name, value]));
    const after = "canary, org/canary, org/fleet/canary, org/other/lab";
    const { exported, mostActive } = await read({ canary, ...each(behind) }, each(bumped(after)));
    assert.deepEqual([exported.length, new Set(exported).size, mostActive], [22, 22, 4]);
  });
});
