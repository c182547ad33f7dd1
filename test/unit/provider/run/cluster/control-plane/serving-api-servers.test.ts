import assert from "node:assert/strict";
import { PortError } from "../../../../../../provider/ports";
import {
  checkApiServer,
  countServingApiServers,
  type ServingContext,
} from "../../../../../../provider/run/cluster/control-plane/serving-api-servers";
import { ApiServers } from "../../../../../../provider/run/job/owners/api-servers";
import { simulate } from "../../../../../simulation/simulate";

const node = { name: "first", address: "a", role: "controlplane" } as const;

/** The addresses of the Service, or the error of the request. Undefined if it has no EndpointSlice. */
type Endpoints = readonly string[] | PortError | undefined;

const all = ["a", "b", "c"];
const others = ["b", "c"];
const unreachable = new PortError({ kind: "unreachable", message: "no response" });
const forbidden = new PortError({ kind: "not-permitted", message: "forbidden" });

/** Three control-plane nodes. The test sets `service.endpoints`. */
function createCluster() {
  const { start, settle, clock } = simulate();
  const { ports } = start();
  const service: { endpoints: Endpoints } = { endpoints: all };
  const objects = () => {
    const { endpoints } = service;
    if (endpoints instanceof PortError) return Promise.reject(endpoints);
    if (endpoints === undefined) return Promise.resolve([]);
    return Promise.resolve([{ endpoints: endpoints.map((address) => ({ addresses: [address] })) }]);
  };
  const run: ServingContext = {
    ports: { ...ports, kubernetes: { objects } },
    snapshot: { nodes: [node, node, node] },
    apiServers: new ApiServers(),
  };
  return {
    service,
    clock,
    warnings: () => ports.reporter.lines.filter(({ kind }) => kind === "warn").length,
    countBeforeRestart: (endpoints: Endpoints) => {
      service.endpoints = endpoints;
      return settle(countServingApiServers(run, node));
    },
    checkAfterRestart: async (endpoints: Endpoints) => {
      service.endpoints = endpoints;
      return (await checkApiServer(run, node)).kind;
    },
  };
}

const rows: readonly (readonly [
  title: string,
  before: Endpoints,
  after: Endpoints,
  expected: string,
])[] = [
  ["it has not joined the Service", all, others, "waiting"],
  ["it has joined", all, all, "passed"],
  ["only another one is missing", all, ["a", "b"], "passed"],
  ["one of another network's addresses is missing", ["x", "y", "z"], ["y", "z"], "waiting"],
  ["all of those are back", ["x", "y", "z"], ["x", "y", "z"], "passed"],
  ["a removed node was still listed", ["w", "x", "y", "z"], ["x", "y", "z"], "passed"],
  ["all advertise one address", ["vip"], ["vip"], "passed"],
  ["nothing maintains the endpoints", undefined, undefined, "passed"],
  ["the API was down before its repair", unreachable, ["b"], "passed"],
  ["the permission is missing", forbidden, forbidden, "passed"],
];

describe("checkApiServer", () => {
  for (const [title, before, after, expected] of rows)
    it(`returns ${expected} if ${title}`, async () => {
      const cluster = createCluster();
      await cluster.countBeforeRestart(before);
      assert.equal(await cluster.checkAfterRestart(after), expected);
    });

  it("waits for an API server that was broken before its rollback", async () => {
    const cluster = createCluster();
    await cluster.countBeforeRestart(all);
    await cluster.countBeforeRestart(others);
    assert.equal(await cluster.checkAfterRestart(others), "waiting");
  });

  it("waits if the count had to be retried", async () => {
    const cluster = createCluster();
    cluster.clock.after(1_000, () => (cluster.service.endpoints = all));
    await cluster.countBeforeRestart(unreachable);
    assert.equal(await cluster.checkAfterRestart(others), "waiting");
  });

  it("warns only while it has no count", async () => {
    const cluster = createCluster();
    await cluster.countBeforeRestart(unreachable);
    assert.equal(cluster.warnings(), 1);
    await cluster.countBeforeRestart(all);
    await cluster.countBeforeRestart(unreachable);
    assert.equal(cluster.warnings(), 1);
  });

  it("does not pass on a failed request", async () => {
    const cluster = createCluster();
    await cluster.countBeforeRestart(all);
    await assert.rejects(cluster.checkAfterRestart(unreachable), PortError);
  });
});
