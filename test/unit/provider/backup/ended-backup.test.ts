import assert from "node:assert/strict";
import { interruptAtEveryCall, inDirectories } from "./interrupt-backup";
import { cancellable } from "./kill-points";

// ended-backup.slow.test.ts covers every point, and other stores.
const stride = 9;

describe("a backup that is interrupted at selected calls", () => {
  it("leaves no partial backup when killed, and nothing that the next run does not clean up", async () => {
    const points = await interruptAtEveryCall({ ...(await inDirectories("near", "far")), stride });
    assert.ok(points.length > 40, String(points.length));
  });

  it("leaves no partial backup when cancelled", async () => {
    const points = await interruptAtEveryCall({
      ...(await inDirectories("near", "far")),
      victim: (ports, cancelAt) => Promise.resolve(cancellable(ports, cancelAt)),
      stride,
    });
    assert.ok(points.length > 40, String(points.length));
  });
});
