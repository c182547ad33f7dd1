import assert from "node:assert/strict";
import { endEverywhere, inFolders } from "./end-everywhere";
import { cancellable } from "./kill-points";

// Every point of them, and other stores: ended-backup.slow.test.ts.
const stride = 9;

describe("a backup that is ended at some of its calls", () => {
  it("leaves no half of one where it is killed, and nothing that the next run does not clear", async () => {
    const points = await endEverywhere({ ...(await inFolders("near", "far")), stride });
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves no more where it is cancelled", async () => {
    const points = await endEverywhere({
      ...(await inFolders("near", "far")),
      dying: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
      stride,
    });
    assert.ok(points.length > 40, String(points.length));
  });
});
