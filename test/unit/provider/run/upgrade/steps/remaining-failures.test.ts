import assert from "node:assert/strict";
import { connectionOf } from "../../../../../../simulator/in-process/connection";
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

  it("does not succeed, and holds nothing, if the pods cannot be listed for the last check", async () => {
    const upgrade = async (firstLost: number) => {
      const stack = await stackWithApplications("1+2");
      let lists = 0;
      connectionOf(stack.sim).disturb = ({ name }) => {
        if (!/^GET \/api\/v1\/pods(\?|$)/.test(name)) return undefined;
        if (name.includes("watch=")) return { loses: "request" };
        lists += 1;
        return lists >= firstLost ? { loses: "request" } : undefined;
      };
      return { stack, code: (await stack.nextJob()).code, lists };
    };
    const undisturbed = await upgrade(Infinity);
    assert.equal(undisturbed.code, "done");

    const { stack, code } = await upgrade(undisturbed.lists);
    assert.equal(code, "CLUSTER_CALL_FAILED");
    connectionOf(stack.sim).disturb = undefined;
    assert.equal((await stack.nextJob()).code, "done");
    assert.deepEqual(stack.boots(), [1, 1, 1]);
  });
});
