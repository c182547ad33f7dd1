import assert from "node:assert/strict";
import { imageQueries } from "../../../../../provider/adapters/image-factory/image-queries";
import { PortError } from "../../../../../provider/ports";
import type { ImageFactory } from "../../../../../provider/ports/images";

describe("imageQueries", () => {
  it("sends each query once, even while it is in flight", async () => {
    const queried: string[] = [];
    const exists = (image: string): Promise<boolean> => {
      queried.push(image);
      return Promise.resolve(true);
    };
    const queries = imageQueries({
      factory: {} as ImageFactory,
      registry: { exists, architectures: () => assert.fail() },
    });
    const results = await Promise.all(["a", "b", "a"].map((image) => queries.exists(image)));
    assert.deepEqual(results[0], { kind: "answer", value: true });
    assert.deepEqual(queried, ["a", "b"]);
  });

  it("returns a PortError as an unknown outcome and rethrows other errors", async () => {
    const failing = (error: Error) =>
      imageQueries({
        factory: {} as ImageFactory,
        registry: { exists: () => Promise.reject(error), architectures: () => assert.fail() },
      }).exists("a");
    const refusal = new PortError({ kind: "unreachable", message: "a is far away." });
    assert.deepEqual(await failing(refusal), {
      kind: "unknown",
      reason: "a is far away",
      isUnreachable: true,
    });
    await assert.rejects(failing(new TypeError("x")), TypeError);
  });

  it("runs at most eight queries at once", async () => {
    let [now, most] = [0, 0];
    const exists = async (): Promise<boolean> => {
      most = Math.max(most, ++now);
      await new Promise((resolve) => setImmediate(resolve));
      now--;
      return true;
    };
    const queries = imageQueries({
      factory: {} as ImageFactory,
      registry: { exists, architectures: () => assert.fail() },
    });
    await Promise.all(Array.from({ length: 50 }, (_, index) => queries.exists(String(index))));
    assert.equal(most, 8);
  });
});
