import assert from "node:assert/strict";
import { crash, stackWithApplications } from "../../../../../simulation/bad-changes/applications";

describe("the end of an upgrade", () => {
  const rows = [
    { title: "names a workload that was crashing before", behavior: crash, isNamed: true },
    { title: "names no workload that works", behavior: {}, isNamed: false },
    {
      title: "names no workload that brokenPods selects",
      behavior: crash,
      settings: { brokenPods: { matchLabels: { app: "app" } } },
      isNamed: false,
    },
  ];
  for (const { title, behavior, settings, isNamed } of rows)
    it(title, async () => {
      const stack = await stackWithApplications("1+2", settings);
      stack.program("app", { behave: () => behavior });
      stack.add("DaemonSet");
      assert.equal((await stack.nextJob()).code, "done");
      const last = stack.lines.slice(stack.lines.findLastIndex((line) => /runs Talos/.test(line)));
      assert.equal(
        last.some((line) => line.includes("DaemonSet default/app")),
        isNamed,
      );
    });
});
