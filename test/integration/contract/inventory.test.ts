import { assertShowsCrashLoop, readRecording } from "./inventory-recording";

describe("the recorded inventory of a real node", () => {
  it("shows the crash loop of a service that Talos reports as running", () => {
    assertShowsCrashLoop(readRecording());
  });
});
