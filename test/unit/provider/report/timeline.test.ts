import assert from "node:assert/strict";
import type { Beginning } from "../../../../provider/model/timeline";
import { followRun } from "../../../../provider/report/timeline";

describe("followRun", () => {
  const node = (name: string, does: string | undefined): Beginning => ({ of: "node", name, does });

  function stage(earlier?: Parameters<typeof followRun>[2]) {
    let now = Date.parse("2026-01-01T00:00:00.400Z");
    const passed: string[] = [];
    const pass = (line: string) => void passed.push(line);
    const reporter = { status: pass, info: pass, warn: pass };
    const timeline = followRun(reporter, { now: () => now }, earlier);
    const { reporter: told } = timeline;
    const after = (seconds: number, tell: (reporter: typeof told) => void) => {
      now += seconds * 1000;
      tell(told);
    };
    return { timeline, passed, after };
  }

  it("notes what each did, and what it waited for longest", () => {
    const { timeline, passed, after } = stage();
    after(0, ({ begins }) => begins?.(node("w-1", "drains")));
    after(1, ({ status }) => {
      status("w-1: waiting for its pods to leave: budget shop/web holds web-1");
    });
    after(30, ({ status }) => {
      status("w-1: still waiting for its pods to leave (31 s): budget shop/web holds web-1");
    });
    after(9, ({ status }) => {
      status("w-1: waiting for its pods to leave: 1 still there");
    });
    after(2, ({ begins }) => begins?.(node("w-1", "reboots")));
    after(0, ({ begins }) => begins?.(node("w-1", "reboots")));
    after(60, ({ begins }) => begins?.(node("w-1", undefined)));
    assert.deepEqual(timeline.tracks, [
      {
        of: "node",
        name: "w-1",
        stretches: [
          {
            does: "drains",
            from: "2026-01-01T00:00:00Z",
            until: "2026-01-01T00:00:42Z",
            why: "budget shop/web holds web-1",
          },
          { does: "reboots", from: "2026-01-01T00:00:42Z", until: "2026-01-01T00:01:42Z" },
        ],
      },
    ]);
    assert.equal(passed.length, 3);
  });

  it("notes a hook as what a node waited for", () => {
    const { timeline, after } = stage();
    after(0, ({ begins }) => begins?.(node("w-1", "waits")));
    after(1, ({ status }) => {
      status("w-1: waiting for the beforeNode hook ./gate");
    });
    after(50, ({ begins }) => begins?.(node("w-1", "drains")));
    assert.equal(timeline.tracks[0]?.stretches[0]?.why, "waiting for the beforeNode hook ./gate");
  });

  it("keeps no secret that it is told", () => {
    const { timeline, after } = stage();
    const secret = "token: abcdefghijklmnop1234";
    after(0, ({ begins }) => begins?.(node("w-1", "drains")));
    after(0, ({ status }) => {
      status(`w-1: waiting for its pods to leave: the webhook says ${secret}`);
    });
    after(1, ({ begins, warn }) => {
      begins?.(node("w-1", undefined));
      warn(secret);
    });
    const kept = JSON.stringify([timeline.tracks, timeline.warnings]);
    assert.equal(kept.match(/token: \[redacted\]/g)?.length, 2);
    assert.doesNotMatch(kept, /abcdef/);
  });

  it("goes on with what an interrupted run has told", () => {
    const killed = [{ does: "reboots", from: "2025-12-31T23:00:00Z" }];
    const { timeline, after } = stage([{ of: "node", name: "w-1", stretches: killed }]);
    after(0, ({ begins }) => begins?.(node("w-1", "drains")));
    const [track] = timeline.tracks;
    assert.deepEqual(track?.stretches, [
      ...killed,
      { does: "drains", from: "2026-01-01T00:00:00Z" },
    ]);
  });
});
