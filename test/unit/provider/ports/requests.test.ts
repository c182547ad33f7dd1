import assert from "node:assert/strict";
import * as fc from "fast-check";
import { renewable, requestLimiter } from "../../../../provider/ports/requests";

/** A request that lasts until it is told to end. */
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
  it("never lets more than its number be in flight, and lets all come to their end, who came last first", async () => {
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

  it("gives the turn of a request back that throws before it waits", async () => {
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

/** A door that opens for all names but the first one, which does not hold any more. */
const enter = (door: string) =>
  door === "first" ? Promise.reject(expired) : Promise.resolve(door);

describe("renewable", () => {
  it("opens once for uses that are refused together, and stays with what it opened", async () => {
    let opened = 0;
    const use = renewable("first", { isRefused, renew: () => Promise.resolve(`${(opened += 1)}`) });
    assert.deepEqual(await Promise.all([use(enter), use(enter), use(enter)]), ["1", "1", "1"]);
    assert.equal(await use(enter), "1");
    assert.equal(opened, 1);
  });

  it("fails with the second refusal, and with what keeps it from opening", async () => {
    const still = renewable("first", { isRefused, renew: () => Promise.resolve("second") });
    await assert.rejects(
      still(() => Promise.reject(expired)),
      expired,
    );
    const gone = new Error("there is no file");
    await assert.rejects(
      renewable("first", { isRefused, renew: () => Promise.reject(gone) })(enter),
      gone,
    );
  });

  it("fails with the refusal where nothing new can be read", async () => {
    await assert.rejects(renewable("first", { isRefused, renew: undefined })(enter), expired);
    const renew = () => Promise.resolve(undefined);
    await assert.rejects(renewable("first", { isRefused, renew })(enter), expired);
  });

  it("does not open again for any other failure", async () => {
    const away = new Error("no answer");
    const use = renewable("first", { isRefused, renew: () => Promise.resolve("second") });
    await assert.rejects(
      use(() => Promise.reject(away)),
      away,
    );
  });
});
