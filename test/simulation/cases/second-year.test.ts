import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { simulationEpoch } from "../../../simulator/cluster/clocks";
import { upgradeOutOfBand } from "../../../simulator/cluster/operations/upgrade";
import { talosconfig, talosconfigValidFor } from "../runner/fixture";
import { existingStack, type Stack } from "./existing-stack";

const hour = 3_600_000;
const day = 24 * hour;
const update = { __run: { isPreview: false } };

describe("a talosconfig that is about to expire", () => {
  const hooks = { afterRun: [{ webhook: "https://chat.example/hook" }] };

  /** The messages of jobs that run every six hours for three days, starting on this day of the certificate's year. */
  async function messagesFrom(firstDay: number, request: Properties): Promise<readonly string[]> {
    const settings = { talosconfig: await talosconfigValidFor(simulationEpoch, 365 * day), hooks };
    const stack = await existingStack({}, settings);
    await stack.wait(firstDay * day);
    for (let job = 0; job < 12; job += 1) {
      assert.match((await stack.up({ ...settings, ...request })).code ?? "", /^(same|done)$/);
      await stack.wait(6 * hour);
    }
    return stack.posts.map((body) => (JSON.parse(body) as { moment: string }).moment);
  }

  for (const [title, firstDay, request, count] of [
    ["once a day in its last month", 360, update, 3],
    ["not before that", 300, update, 0],
    ["by no preview", 360, { __run: { isPreview: true } }, 0],
  ] as const)
    it(`is sent to the webhooks ${title}`, async () => {
      assert.deepEqual(await messagesFrom(firstDay, request), Array(count).fill("expiring"));
    });

  it("is not sent if each job gets a short-lived one", async () => {
    const stack = await existingStack();
    const own = await talosconfigValidFor(simulationEpoch, 12 * hour);
    assert.equal((await stack.up({ ...update, hooks, talosconfig: own })).code, "same");
    assert.deepEqual(stack.posts, []);
  });
});

describe("changed credentials", () => {
  async function codesOf(stack: Stack, talosconfigs: readonly string[]): Promise<string> {
    const codes = [];
    for (const each of talosconfigs)
      codes.push((await stack.up({ ...update, talosconfig: each })).code);
    return codes.join(" ");
  }

  const issue = (lifetimeMs: number): Promise<string[]> =>
    Promise.all([1, 2, 3].map(() => talosconfigValidFor(simulationEpoch, lifetimeMs)));

  for (const [title, lifetimeMs, order, expected] of [
    ["one update for each renewal", 365 * day, [0, 0, 1, 1], "done same done same"],
    ["no update if they are short-lived", 12 * hour, [0, 1, 2], "same same same"],
    [
      "no further update while they change in every job",
      365 * day,
      [0, 1, 2, 0],
      "done same same same",
    ],
    ["an update once they stop changing", 365 * day, [0, 1, 1, 1], "done same done same"],
  ] as const)
    it(`cause ${title}`, async () => {
      const [stack, issued] = [await existingStack(), await issue(lifetimeMs)];
      assert.equal(
        await codesOf(
          stack,
          order.map((index) => issued[index] ?? ""),
        ),
        expected,
      );
      assert.deepEqual(stack.boots(), [0, 0, 0, 0]);
    });

  it("are those that a refresh uses", async () => {
    const stack = await existingStack();
    const at = (talosconfigPath: string) => ({
      ...update,
      talosconfig: undefined,
      talosconfigPath,
    });
    for (const path of ["/old", "/new"]) {
      await stack.files.writeText(path, await talosconfig(), 0o600);
      await stack.up(at(path));
      await stack.up(at(path));
    }
    await stack.files.remove("/old");
    for (const node of stack.sim.nodes.values()) upgradeOutOfBand(stack.sim, node, "1.13.4");
    const { props } = await stack.settle(stack.start().read("id", stack.state.outputs ?? {}));
    assert.equal(props["talosVersion"], "1.13.4");
  });
});
