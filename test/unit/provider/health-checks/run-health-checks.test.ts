import assert from "node:assert/strict";
import { runHealthChecks } from "../../../../provider/health-checks/run-health-checks";
import { healthChecks } from "../../../../provider/inputs/health-checks";
import type { Fields } from "../../../../provider/model/fields";
import { type ObjectSelection, PortError } from "../../../../provider/ports";
import type { ServiceProxy } from "../../../../provider/ports/services";
import type { External } from "../../../../provider/ports/external";
import { assertLike } from "../../../support/assert-like";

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

const offline: Pick<External, "run" | "send"> = {
  run: () => Promise.resolve({ exitCode: 0, outcome: "" }),
  send: () =>
    Promise.reject(new PortError({ kind: "unreachable", message: "prom cannot be reached" })),
};

describe("runHealthChecks", () => {
  let lists: ObjectSelection[];

  beforeEach(() => {
    lists = [];
  });

  const failuresOf = async (checks: readonly unknown[], external: Partial<External> = {}) => {
    const objects = (selection: ObjectSelection): Promise<readonly Fields[] | undefined> => {
      lists.push(selection);
      return Promise.resolve(selection.kind === "Deployment" ? deployments : undefined);
    };
    const clients = { kubernetes: { objects }, external: { ...offline, ...external } };
    const failed = await runHealthChecks(healthChecks.parse(checks), clients);
    return failed.map(({ reason }) => reason);
  };

  it("evaluates the objects selected by name, namespace or labels", async () => {
    const of = (selection: object) => failuresOf([{ ...deployment, ...selection }]);
    assert.deepEqual(await of({ namespace: "shop", name: "web" }), []);
    assert.deepEqual(await of({ namespace: "shop", labelSelector: "tier=critical" }), []);
    assert.deepEqual(
      await of({ namespace: "shop", labelSelector: { matchLabels: { tier: "critical" } } }),
      [],
    );
    assert.deepEqual(await of({ labelSelector: "tier=critical" }), [
      "Deployment other/web: `status.ready == 1` is false",
    ]);
  });

  it("adds apiVersion and kind to list items, as kubectl does", async () => {
    const expr = 'object.kind == "Deployment" && object.apiVersion == "apps/v1"';
    assert.deepEqual(await failuresOf([{ ...deployment, expr }]), []);
  });

  it("fails a check that cannot be evaluated", async () => {
    assert.deepEqual(await failuresOf([{ ...deployment, name: "gone" }]), [
      "no matching Deployment exists",
    ]);
    assertLike(
      await failuresOf([{ apiVersion: "ceph.rook.io/v1", kind: "CephCluster", expr: "true" }]),
      ["… not serve CephCluster in ceph.rook.io/v1"],
    );
    const prometheus = { url: "http://prom.invalid", query: "up", expect: "empty" };
    assert.deepEqual(await failuresOf([{ prometheus }]), ["prom cannot be reached"]);
  });

  it("sends one list request per kind for any number of checks", async () => {
    await failuresOf(
      Array.from({ length: 50 }, (_, at) => ({
        ...deployment,
        name: `web-${at}`,
        namespace: "shop",
      })),
    );
    assert.deepEqual(lists, [{ apiVersion: "apps/v1", kind: "Deployment", namespace: "shop" }]);
    await failuresOf([deployment, { ...deployment, namespace: "shop" }]);
    assert.equal(lists[1]?.namespace, undefined);
    assert.equal(lists.length, 2);
  });

  it("compares the Prometheus result with the expectation", async () => {
    const vector = (...values: readonly number[]) =>
      JSON.stringify({
        data: { resultType: "vector", result: values.map((value) => ({ value: [0, `${value}`] })) },
      });
    const evaluate = async (expect: unknown, text: string): Promise<readonly string[]> =>
      failuresOf([{ prometheus: { url: "http://prom/", query: "q", expect } }], {
        send: ({ url }) => {
          assert.equal(url, "http://prom/api/v1/query?query=q");
          return Promise.resolve({ status: 200, text });
        },
      });
    assert.deepEqual(await evaluate("empty", vector()), []);
    assert.deepEqual(await evaluate("empty", vector(1)), [
      "`q` has 1 result, but none is expected",
    ]);
    assert.deepEqual(await evaluate({ below: 5 }, vector(1, 4)), []);
    assert.deepEqual(await evaluate({ below: 5 }, vector(1, 5)), ["`q` is not below 5"]);
    assert.deepEqual(await evaluate({ above: 0 }, vector()), ["`q` has no result"]);
    const infinite = JSON.stringify({ data: { resultType: "scalar", result: [0, "+Inf"] } });
    assert.deepEqual(await evaluate({ above: 0 }, infinite), []);
    assert.deepEqual(await evaluate({ above: 0 }, "<html>"), [
      "Prometheus returned status 200 for `q`",
    ]);
  });

  it("queries an in-cluster Prometheus through the API server, and reports a refusal", async () => {
    const prometheus = { url: "http://prom.monitoring.svc:9090", query: "up", expect: "empty" };
    const evaluate = async (callService: ServiceProxy["callService"]) => {
      const kubernetes = { objects: () => Promise.resolve([]), callService };
      const checks = healthChecks.parse([{ prometheus }]);
      return (await runHealthChecks(checks, { kubernetes, external: offline }))[0]?.reason;
    };
    const body = '{"data":{"resultType":"vector","result":[]}}';
    assert.equal(await evaluate(() => Promise.resolve({ status: 200, text: body })), undefined);
    const forbidden = new PortError({ kind: "not-permitted", message: "ask service: forbidden" });
    assert.equal(await evaluate(() => Promise.reject(forbidden)), "ask service: forbidden");
    assert.equal(await evaluate(() => Promise.resolve(undefined)), "prom cannot be reached");
  });

  it("gives a command its whole timeout, and reports its failure", async () => {
    const check = { command: ["./healthy", "--all"], timeout: "5m" };
    const run: External["run"] = ({ command, deadlineMs }) => {
      assert.deepEqual([command, deadlineMs], [check.command, 300_000]);
      return Promise.resolve({ exitCode: 1, outcome: "./healthy exited with code 1: no quorum" });
    };
    assert.deepEqual(await failuresOf([check], { run }), [
      "./healthy exited with code 1: no quorum",
    ]);
  });

  it("never prints the content of a Secret", async () => {
    const objects = () => Promise.resolve([{ metadata: { name: "s" }, data: { key: "hunter2" } }]);
    const secret = { apiVersion: "v1", kind: "Secret", expr: 'object.data.key == ""' };
    const clients = { kubernetes: { objects }, external: offline };
    const [failed] = await runHealthChecks(healthChecks.parse([secret]), clients);
    assertLike(failed?.reason, "Secret s: … not true");
  });
});
