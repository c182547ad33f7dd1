import assert from "node:assert/strict";
import { PortError } from "../../../../../provider/ports";
import {
  checkApiServer,
  countServingApiServers,
} from "../../../../../provider/run/kubernetes/serving-api-servers";
import { newProgress, type RunState } from "../../../../../provider/run/run-state";

const node = { name: "first", address: "a", role: "controlplane" } as const;

/** Each read has the addresses of the Service, separated by spaces. The last is the one after the restart. */
async function check(reads: readonly string[], retried?: string, warnings: string[] = []) {
  let current = "";
  const objects = () => {
    if (current === "not-permitted" || current === "unreachable")
      return Promise.reject(new PortError({ kind: current, message: current }));
    const endpoints = current.split(" ").map((address) => ({ addresses: [address] }));
    return Promise.resolve(current === "missing" ? [] : [{ endpoints }]);
  };
  let now = 0;
  const sleep = (ms: number) => {
    now += ms;
    current = retried ?? current;
    return Promise.resolve();
  };
  const reporter = { emit: () => undefined, warn: (text: string) => warnings.push(text) };
  const run = {
    ports: { kubernetes: { objects }, clock: { now: () => now, sleep }, reporter },
    snapshot: { nodes: [node, node, node] },
    progress: newProgress(),
  } as unknown as RunState;
  for (current of reads.slice(0, -1)) await countServingApiServers(run, node);
  current = reads.at(-1) ?? "";
  return (await checkApiServer(run, node)).kind;
}

describe("checkApiServer", () => {
  for (const [title, reads, expected] of [
    ["it has not joined the Service", ["a b c", "b c"], "waiting"],
    ["it has joined", ["a b c", "a b c"], "passed"],
    ["only another one is missing", ["a b c", "a b"], "passed"],
    ["it was broken before its rollback", ["a b c", "b c", "b c"], "waiting"],
    ["one of another network's addresses is missing", ["x y z", "y z"], "waiting"],
    ["all of those are back", ["x y z", "x y z"], "passed"],
    ["a removed node was still listed", ["w x y z", "x y z"], "passed"],
    ["all advertise one address", ["vip", "vip"], "passed"],
    ["nothing maintains the endpoints", ["missing", "missing"], "passed"],
    ["the API was down before its repair", ["unreachable", "b"], "passed"],
    ["the permission is missing", ["not-permitted", "not-permitted"], "passed"],
  ] as const)
    it(`is ${expected} if ${title}`, async () => assert.equal(await check(reads), expected));

  it("is waiting if the first count had to be retried", async () =>
    assert.equal(await check(["unreachable", "b c"], "a b c"), "waiting"));

  for (const [reads, count] of [
    [["unreachable", "b c"], 1],
    [["a b c", "unreachable", "b c"], 0],
  ] as const)
    it(`has ${count} warnings after the reads ${reads.join(", ")}`, async () => {
      const warnings: string[] = [];
      await check(reads, undefined, warnings);
      assert.equal(warnings.length, count);
    });

  it("does not pass on a failed request", () =>
    assert.rejects(check(["a b c", "unreachable"]), PortError));
});
