import assert from "node:assert/strict";
import * as fc from "fast-check";
import { renewable, requestLimiter } from "../../../../provider/ports/requests";

/** A request that stays pending until `end` is called. */
function openRequest() {
  let end: (outcome: "value" | "failure") => void = () => undefined;
  const ended = new Promise<string>((resolve, reject) => {
    end = (outcome) => {
      if (outcome === "value") resolve(outcome);
      else reject(new Error(outcome));
    };
  });
  return { ended, end };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe("requestLimiter", () => {
  it("limits concurrency and runs waiting requests last in, first out", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.integer({ min: 1, max: 5 }),
        fc.array(fc.constantFrom("value", "failure"), { maxLength: 20 }),
        async (limit, outcomes) => {
          const limiter = requestLimiter(limit);
          const begun: number[] = [];
          const requests = outcomes.map(() => openRequest());
          const results = requests.map(({ ended }, index) =>
            limiter(() => {
              begun.push(index);
              return ended;
            }).catch((error: unknown) => String(error)),
          );
          for (const [ended] of requests.entries()) {
            await settled();
            assert.equal(begun.length, Math.min(requests.length, ended + limit));
            const index = begun[ended] ?? -1;
            requests[index]?.end(outcomes[index] === "value" ? "value" : "failure");
          }
          assert.deepEqual(
            await Promise.all(results),
            outcomes.map((outcome) => (outcome === "value" ? "value" : "Error: failure")),
          );
          const numbers = requests.map((_, index) => index);
          const waited = numbers.slice(limit).reverse();
          assert.deepEqual(begun, [...numbers.slice(0, limit), ...waited]);
        },
      ),
      { numRuns: 50 },
    );
  });

  it("releases the slot of a request that throws synchronously", async () => {
    const limiter = requestLimiter(1);
    const broken = (): Promise<string> => {
      throw new TypeError("ours");
    };
    await assert.rejects(limiter(broken), TypeError);
    assert.equal(await limiter(() => Promise.resolve("next")), "next");
  });
});

const expired = new Error("certificate has expired");
const isRefused = (error: unknown): boolean => error === expired;

/** A call that succeeds with every client but the first, which has expired. */
const call = (client: string) =>
  client === "first" ? Promise.reject(expired) : Promise.resolve(client);

describe("renewable", () => {
  it("renews once for concurrent rejections and keeps the new client", async () => {
    let opened = 0;
    const use = renewable("first", { isRefused, renew: () => Promise.resolve(`${(opened += 1)}`) });
    assert.deepEqual(await Promise.all([use(call), use(call), use(call)]), ["1", "1", "1"]);
    assert.equal(await use(call), "1");
    assert.equal(opened, 1);
  });

  it("fails on a second rejection, or if the renewal fails", async () => {
    const still = renewable("first", { isRefused, renew: () => Promise.resolve("second") });
    await assert.rejects(
      still(() => Promise.reject(expired)),
      expired,
    );
    const gone = new Error("there is no file");
    await assert.rejects(
      renewable("first", { isRefused, renew: () => Promise.reject(gone) })(call),
      gone,
    );
  });

  it("fails with the rejection if there are no new credentials", async () => {
    await assert.rejects(renewable("first", { isRefused, renew: undefined })(call), expired);
    const renew = () => Promise.resolve(undefined);
    await assert.rejects(renewable("first", { isRefused, renew })(call), expired);
  });

  it("does not renew on other failures", async () => {
    const timeout = new Error("no answer");
    const use = renewable("first", { isRefused, renew: () => Promise.resolve("second") });
    await assert.rejects(
      use(() => Promise.reject(timeout)),
      timeout,
    );
  });
});
