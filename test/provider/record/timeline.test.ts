import assert from "node:assert/strict";
import type { Beginning } from "../../../provider/model/timeline";
import { followRun } from "../../../provider/record/timeline";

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

  it("tells in a few words what nodes do now, and how long that takes others", () => {
    const { timeline, after } = stage();
    after(0, ({ begins }) => begins?.(node("w-1", "reboots")));
    after(50, ({ info }) => {
      info("w-1: runs Talos 1.13.0");
    });
    after(0, ({ begins }) => begins?.(node("w-1", undefined)));
    after(0, ({ begins }) => begins?.(node("w-2", "reboots")));
    after(0, ({ info }) => {
      info("w-4: will install an image");
    });
    after(0, ({ begins }) => begins?.(node("w-4", "drains")));
    after(0, ({ begins }) => begins?.(node("w-4", undefined)));
    after(0, ({ begins }) => begins?.(node("w-3", "drains")));
    after(5, ({ status }) => {
      status("w-3: waiting for its pods to leave: 2 still there");
    });
    assert.deepEqual(
      [...timeline.rows()],
      [
        ["w-1", "runs Talos 1.13.0"],
        ["w-2", "reboots, 5 s of ~50 s"],
        ["w-4", "stopped where it drains"],
        ["w-3", "drains, 5 s: 2 still there"],
      ],
    );
  });

  it("keeps no secret that it is told", () => {
    const { timeline, after } = stage();
    const secret = "token: abcdefghijklmnop1234";
    after(0, ({ begins }) => begins?.(node("w-1", "drains")));
    after(0, ({ status }) => {
      status(`w-1: waiting for its pods to leave: the webhook says ${secret}`);
    });
    const rows = [...timeline.rows().values()];
    after(1, ({ begins, info, warn }) => {
      begins?.(node("w-1", undefined));
      info(`w-1: ${secret}`);
      warn(secret);
    });
    const kept = JSON.stringify([rows, timeline.tracks, timeline.warnings, [...timeline.rows()]]);
    assert.equal(kept.match(/token: \[redacted\]/g)?.length, 4);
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
