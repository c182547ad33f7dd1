import assert from "node:assert/strict";
import { runHealthChecks } from "../../../../provider/health-checks/run-health-checks";
import { healthChecks } from "../../../../provider/inputs/health-checks";
import type { Fields } from "../../../../provider/model/fields";
import { type ObjectSelection, PortError } from "../../../../provider/ports";
import type { ServiceProxy } from "../../../../provider/ports/services";
import type { External } from "../../../../provider/ports/external";

const deployments = [
  {
    metadata: { namespace: "shop", name: "web", labels: { tier: "critical" } },
    status: { ready: 1 },
  },
  { metadata: { namespace: "shop", name: "jobs", labels: {} }, status: { ready: 0 } },
  {
    metadata: { namespace: "other", name: "web", labels: { tier: "critical" } },
    status: { ready: 0 },
  },
];
const deployment = { apiVersion: "apps/v1", kind: "Deployment", expr: "status.ready == 1" };

const nobody: Pick<External, "run" | "send"> = {
  run: () => Promise.resolve({ exitCode: 0, outcome: "" }),
  send: () =>
    Promise.reject(new PortError({ kind: "unreachable", message: "prom cannot be reached" })),
};

describe("askHealthChecks", () => {
  let lists: ObjectSelection[];

  beforeEach(() => {
    lists = [];
  });

  const ask = async (checks: readonly unknown[], outside: Partial<External> = {}) => {
    const objects = (selection: ObjectSelection): Promise<readonly Fields[] | undefined> => {
      lists.push(selection);
      return Promise.resolve(selection.kind === "Deployment" ? deployments : undefined);
    };
    const asked = { kubernetes: { objects }, outside: { ...nobody, ...outside } };
    const closed = await runHealthChecks(healthChecks.parse(checks), asked);
    return closed.map(({ reason }) => reason);
  };

  it("judges the objects that are chosen, by name, namespace or labels", async () => {
    const of = (chosen: object) => ask([{ ...deployment, ...chosen }]);
    assert.deepEqual(await of({ namespace: "shop", name: "web" }), []);
    assert.deepEqual(await of({ namespace: "shop", labelSelector: "tier=critical" }), []);
    assert.deepEqual(
      await of({ namespace: "shop", labelSelector: { matchLabels: { tier: "critical" } } }),
      [],
    );
    assert.deepEqual(await of({ labelSelector: "tier=critical" }), [
      "Deployment other/web: `status.ready == 1` does not hold: status.ready is 0",
    ]);
  });

  it("gives items of a list what they are, as kubectl does", async () => {
    const expr = 'object.kind == "Deployment" && object.apiVersion == "apps/v1"';
    assert.deepEqual(await ask([{ ...deployment, expr }]), []);
  });

  it("takes nothing for a pass that cannot be answered", async () => {
    assert.deepEqual(await ask([{ ...deployment, name: "gone" }]), ["there is no such Deployment"]);
    assert.deepEqual(
      await ask([{ apiVersion: "ceph.rook.io/v1", kind: "CephCluster", expr: "true" }]),
      ["the cluster has no CephCluster of ceph.rook.io/v1"],
    );
    const prometheus = { url: "http://prom.invalid", query: "up", expect: "empty" };
    assert.deepEqual(await ask([{ prometheus }]), ["prom cannot be reached"]);
  });

  it("asks for one list of a kind, however many checks there are", async () => {
    await ask(
      Array.from({ length: 50 }, (_, at) => ({
        ...deployment,
        name: `web-${at}`,
        namespace: "shop",
      })),
    );
    assert.deepEqual(lists, [{ apiVersion: "apps/v1", kind: "Deployment", namespace: "shop" }]);
    await ask([deployment, { ...deployment, namespace: "shop" }]);
    assert.equal(lists[1]?.namespace, undefined);
    assert.equal(lists.length, 2);
  });

  it("judges what Prometheus answers", async () => {
    const vector = (...values: readonly number[]) =>
      JSON.stringify({
        data: { resultType: "vector", result: values.map((value) => ({ value: [0, `${value}`] })) },
      });
    const judge = async (expect: unknown, text: string): Promise<readonly string[]> =>
      ask([{ prometheus: { url: "http://prom/", query: "q", expect } }], {
        send: ({ url }) => {
          assert.equal(url, "http://prom/api/v1/query?query=q");
          return Promise.resolve({ status: 200, text });
        },
      });
    assert.deepEqual(await judge("empty", vector()), []);
    assert.deepEqual(await judge("empty", vector(1)), ["`q` has 1 result, where none is expected"]);
    assert.deepEqual(await judge({ below: 5 }, vector(1, 4)), []);
    assert.deepEqual(await judge({ below: 5 }, vector(1, 5)), ["`q` is 5, not below 5"]);
    assert.deepEqual(await judge({ above: 0 }, vector()), ["`q` has no result"]);
    const infinite = JSON.stringify({ data: { resultType: "scalar", result: [0, "+Inf"] } });
    assert.deepEqual(await judge({ above: 0 }, infinite), []);
    assert.deepEqual(await judge({ above: 0 }, "<html>"), ["Prometheus answers 200 to `q`"]);
  });

  it("asks a Prometheus inside the cluster through Kubernetes, and says why that is refused", async () => {
    const prometheus = { url: "http://prom.monitoring.svc:9090", query: "up", expect: "empty" };
    const judge = async (callService: ServiceProxy["callService"]) => {
      const kubernetes = { objects: () => Promise.resolve([]), callService };
      const checks = healthChecks.parse([{ prometheus }]);
      return (await runHealthChecks(checks, { kubernetes, outside: nobody }))[0]?.reason;
    };
    const answer = '{"data":{"resultType":"vector","result":[]}}';
    assert.equal(await judge(() => Promise.resolve({ status: 200, text: answer })), undefined);
    const forbidden = new PortError({ kind: "not-permitted", message: "ask service: forbidden" });
    assert.equal(await judge(() => Promise.reject(forbidden)), "ask service: forbidden");
    assert.equal(await judge(() => Promise.resolve(undefined)), "prom cannot be reached");
  });

  it("runs a command, and says how it failed", async () => {
    const check = { command: ["./healthy", "--all"], timeout: "5s" };
    const run: External["run"] = ({ command, deadlineMs }) => {
      assert.deepEqual([command, deadlineMs], [check.command, 5_000]);
      return Promise.resolve({ exitCode: 1, outcome: "./healthy exited with code 1: no quorum" });
    };
    assert.deepEqual(await ask([check], { run }), ["./healthy exited with code 1: no quorum"]);
  });

  it("tells nothing that stands in a Secret", async () => {
    const objects = () => Promise.resolve([{ metadata: { name: "s" }, data: { key: "hunter2" } }]);
    const secret = { apiVersion: "v1", kind: "Secret", expr: 'object.data.key == ""' };
    const asked = { kubernetes: { objects }, outside: nobody };
    const [closed] = await runHealthChecks(healthChecks.parse([secret]), asked);
    assert.equal(closed?.reason, "Secret s: its expr does not hold");
  });
});
