import assert from "node:assert/strict";
import {
  beforeProcessEnd,
  openStopping,
  stopsOfProcess,
} from "../../../../../provider/lifecycle/connect/provider-process";
import type { StopReason } from "../../../../../provider/ports/external";
import { buildRequest } from "../../../../support/request-builder";

describe("stopsOfProcess", () => {
  let cancel: () => void;
  let lose: () => void;
  let exits: number;
  const open = () =>
    stopsOfProcess({
      onCancel: (listener) => {
        cancel = listener;
        return true;
      },
      onEngineGone: (listener) => {
        lose = listener;
      },
      exit: () => {
        exits += 1;
      },
    });
  const run = (source: ReturnType<typeof open>) => {
    const requests: StopReason["cause"][] = [];
    return { requests, end: source(({ cause }) => requests.push(cause)) };
  };
  beforeEach(() => {
    exits = 0;
  });

  it("hands the engine's Cancel to every run that is under way, and to no other", () => {
    const source = open();
    const [one, two, over] = [run(source), run(source), run(source)];
    over.end();
    cancel();
    assert.deepEqual(
      [one.requests, two.requests, over.requests],
      [["cancelled"], ["cancelled"], []],
    );
    one.end();
    two.end();
    assert.equal(exits, 0);
  });

  it("ends the process without engine once its last run is over", () => {
    const source = open();
    const [one, two] = [run(source), run(source)];
    lose();
    assert.deepEqual([one.requests, two.requests], [["engine-gone"], ["engine-gone"]]);
    one.end();
    assert.equal(exits, 0);
    two.end();
    assert.equal(exits, 1);
  });

  it("ends an idle process without engine at once, and stops a run that begins nevertheless", () => {
    const source = open();
    lose();
    assert.equal(exits, 1);
    assert.deepEqual(run(source).requests, ["engine-gone"]);
  });
});

describe("beforeProcessEnd", () => {
  it("listens to the signals that end a process until it is taken back", () => {
    const before = process.listenerCount("SIGTERM");
    const takeBack = beforeProcessEnd(() => Promise.resolve("the last word"));
    assert.equal(process.listenerCount("SIGTERM"), before + 1);
    takeBack();
    assert.equal(process.listenerCount("SIGTERM"), before);
  });
});

describe("openStopping", () => {
  let now: number;
  let told: string[];
  const ports = {
    clock: { now: () => now, sleep: () => Promise.resolve() },
    reporter: {
      status: () => undefined,
      info: () => undefined,
      warn: (line: string) => void told.push(line),
    },
  };
  beforeEach(() => {
    now = 0;
    told = [];
  });

  it("stops a run when the time that the request gives it is over", () => {
    const timeouts = { ...buildRequest().timeouts, runMs: 60_000 };
    const limited = openStopping(buildRequest({ timeouts }), ports);
    const unlimited = openStopping(buildRequest(), ports);
    now = 60_000;
    assert.equal(limited.reason()?.cause, "deadline");
    assert.equal(unlimited.reason(), undefined);
    limited.end();
    unlimited.end();
  });

  it("listens to its source until its end, and tells the first request at once", () => {
    const listeners = new Set<(request: StopReason) => void>();
    const source = (ask: (request: StopReason) => void) => {
      listeners.add(ask);
      return () => listeners.delete(ask);
    };
    const stopping = openStopping(buildRequest(), { ...ports, source });
    for (const ask of listeners) {
      ask({ cause: "cancelled", reason: "Pulumi was interrupted" });
      ask({ cause: "engine-gone", reason: "Pulumi is gone" });
    }
    assert.equal(stopping.reason()?.cause, "cancelled");
    assert.equal(told.length, 1);
    assert.match(told[0] ?? "", /^Stopping: Pulumi was interrupted\. The run starts no new change/);
    stopping.end();
    assert.equal(listeners.size, 0);
  });
});
