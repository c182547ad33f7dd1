import assert from "node:assert/strict";
import { parseRequest } from "../../../../provider/inputs/parse-request";

function parse(after: unknown) {
  return parseRequest(
    { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", talosconfigPath: "talosconfig", after },
    { environment: {}, programDirectory: "/srv", temporaryDirectories: [] },
  );
}

describe("the argument after", () => {
  for (const [given, stacks, soakMs] of [
    [{ stacks: ["org/clusters/canary"], soak: "7d" }, ["org/clusters/canary"], 604_800_000],
    [{ stacks: "eu, us,eu", soak: "1d1h1m1s" }, ["eu", "us"], 90_061_000],
    ['{"stacks":["canary"],"soak":"0s"}', ["canary"], 0],
  ] as const)
    it(`accepts ${JSON.stringify(given)}`, () => {
      const parsed = parse(given);
      assert.deepEqual(parsed.kind === "request" && parsed.request.after, { stacks, soakMs });
    });

  for (const [change, property] of [
    [{ soak: undefined }, "after.soak"],
    [{ soak: 7 }, "after.soak"],
    [{ soak: "" }, "after.soak"],
    [{ soak: "366d" }, "after.soak"],
    [{ stacks: [] }, "after.stacks"],
    [{ stacks: Array<string>(101).fill("a") }, "after.stacks"],
    [{ stacks: ["a b"] }, "after.stacks[0]"],
    [{ stack: "canary" }, "after.stack"],
  ] as const)
    it(`rejects ${JSON.stringify(change).slice(0, 30)}`, () => {
      const parsed = parse({ stacks: ["canary"], soak: "7d", ...change });
      const errors = parsed.kind === "invalid" ? parsed.validationErrors : [];
      assert.deepEqual(
        errors.map((error) => error.property),
        [property],
      );
    });
});
