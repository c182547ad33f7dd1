import { existsSync } from "node:fs";
import { skipBecause } from "../../support/skip-because";
import { assertShowsCrashLoop, readRecording, recordingPath } from "./inventory-recording";

describe("the recorded inventory of a real node", () => {
  it("shows the crash loop of a service that Talos reports as running", function () {
    if (!existsSync(recordingPath))
      skipBecause(this, "run test/e2e/real/inventory.test.ts with RECORD=1 first");
    assertShowsCrashLoop(readRecording());
  });
});
