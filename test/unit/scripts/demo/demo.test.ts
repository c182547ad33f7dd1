import assert from "node:assert/strict";
import { main, meanwhile } from "../../../../scripts/demo/demo";

describe("demo", () => {
  it("refuses a story that cannot be read, before anything starts", async () => {
    await assert.rejects(
      main(["--nodes", "none"], () => undefined),
      /--nodes none/,
    );
  });
});

describe("meanwhile", () => {
  it("works at once, and tells what it is at only once it is waited for", async () => {
    let end: (text: string) => void = () => undefined;
    let hasBegun = false;
    const work = meanwhile((progress) =>
      progress.step("build of pulumi", () => {
        hasBegun = true;
        return new Promise<string>((resolve) => (end = resolve));
      }),
    );
    assert.ok(hasBegun);
    const told: string[] = [];
    const result = work.finish((line) => told.push(line));
    end("here");
    assert.equal(await result, "here");
    assert.deepEqual(told, ["build of pulumi …", "build of pulumi: done"]);
  });

  it("keeps a failure until then", async () => {
    const work = meanwhile(() => Promise.reject(new Error("no disk")));
    await new Promise(setImmediate);
    await assert.rejects(
      work.finish(() => undefined),
      /no disk/,
    );
  });
});
