import assert from "node:assert/strict";
import { afterArguments, afterOf } from "../../../../provider/inputs/after";
import { coerce } from "../../../../provider/inputs/coerce";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { unknownValue } from "../../../../provider/inputs/unknown-values";
import { inMemoryContext } from "../../../../provider/inputs/backup-directory";

const weekMs = 604_800_000;

function parse(after: unknown) {
  return parseRequest(
    { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", talosconfigPath: "talosconfig", after },
    inMemoryContext,
  );
}

describe("the argument after", () => {
  for (const [given, stacks, soakMs] of [
    [{ stacks: ["org/clusters/canary"], soak: "7d" }, ["org/clusters/canary"], 604_800_000],
    [{ stacks: "eu, us,eu", soak: "1d1h1m1s" }, ["eu", "us"], 90_061_000],
    ['{"stacks":["canary"],"soak":"0s"}', ["canary"], 0],
    [{ stacks: ["canary"], soak: 0 }, ["canary"], 0],
    [{ stacks: ["canary"], soak: "1.5d" }, ["canary"], 129_600_000],
    [{ stacks: ["canary"] }, ["canary"], weekMs],
    [{ stacks: ["canary"], soak: null }, ["canary"], weekMs],
    ["canary", ["canary"], weekMs],
    ["eu, us", ["eu", "us"], weekMs],
    [["eu", "us"], ["eu", "us"], weekMs],
    ['["eu"]', ["eu"], weekMs],
  ] as const)
    it(`accepts ${JSON.stringify(given)}`, () => {
      const parsed = parse(given);
      assert.deepEqual(parsed.kind === "request" && parsed.request.after, { stacks, soakMs });
      // As the stored input of another stack is read.
      assert.deepEqual(afterOf(afterArguments.parse(coerce(afterArguments, given))), {
        stacks,
        soakMs,
      });
    });

  for (const given of ["", [], false, "{stacks", "a b"])
    it(`rejects the short form ${JSON.stringify(given)}`, () => {
      assert.equal(parse(given).kind, "invalid");
    });

  it("waits for a stack name that a preview does not know yet", () => {
    for (const given of [unknownValue, [unknownValue]]) assert.equal(parse(given).kind, "unknown");
  });

  for (const [change, property] of [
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
