import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundledAddOns } from "../../../../provider/add-ons/catalogue";
import { projectRoot } from "../../../../scripts/project-root";
import { codeOf } from "../../../../provider/ports/file-error";
import { skipBecause } from "../../../support/skip-because";
import { tempDirectory } from "../../../support/temp-directory";

/** Values by series, as Prometheus has scraped them. */
type Series = Readonly<Record<string, number>>;

/** drbd-reactor exports one series per state, of which the current one is 1. */
function drbdNode(node: string, { disk = "UpToDate", peer = "Connected", outOfSync = 0 }): Series {
  const labels = `node="${node}",name="pvc-1"`;
  const states = (metric: string, own: string, all: readonly string[], current: string) =>
    all.map(
      (state) =>
        [`${metric}{${labels},${own},${metric}="${state}"}`, Number(state === current)] as const,
    );
  const [volume, connection] = ['volume="0",minor="1000"', 'conn_name="peer",peer_node_id="1"'];
  return Object.fromEntries([
    ...states(
      "drbd_device_state",
      volume,
      ["Diskless", "Inconsistent", "Outdated", "UpToDate"],
      disk,
    ),
    ...states("drbd_connection_state", connection, ["StandAlone", "Connecting", "Connected"], peer),
    [`drbd_peerdevice_outofsync_bytes{${labels},${connection},volume="0"}`, outOfSync],
  ]);
}

/** Each broker counts the partitions that it leads. */
function brokers(...underReplicated: readonly number[]): Series {
  const metric = "kafka_server_replicamanager_underreplicatedpartitions";
  return Object.fromEntries(
    underReplicated.map((count, id) => [`${metric}{pod="kafka-${id}"}`, count]),
  );
}

/** By add-on. The printed check expects a result below 1. */
const states: Readonly<Record<string, Readonly<Record<string, Series>>>> = {
  LINSTOR: {
    healthy: { ...drbdNode("a", {}), ...drbdNode("b", {}), ...drbdNode("c", { disk: "Diskless" }) },
    missing: drbdNode("a", { peer: "Connecting" }),
    recovering: {
      ...drbdNode("a", { outOfSync: 4_096 }),
      ...drbdNode("b", { disk: "Inconsistent" }),
    },
    "recovering, and not scraped yet": drbdNode("a", { outOfSync: 4_096 }),
    "outdated, with nothing to copy": {
      ...drbdNode("a", {}),
      ...drbdNode("b", { disk: "Outdated" }),
    },
    "not collected": {},
  },
  Strimzi: {
    healthy: brokers(0, 0, 0),
    missing: brokers(12, 9),
    recovering: brokers(3, 0, 0),
    "not collected": {},
  },
};

function ruleTest(query: string, [name, series]: readonly [string, Series]): object {
  const passes = [{ labels: "{}", value: 0 }];
  return {
    name,
    interval: "1m",
    input_series: Object.entries(series).map(([key, value]) => ({
      series: key,
      values: `${value}`,
    })),
    promql_expr_test: [
      { expr: `(${query}) < 1`, eval_time: "0m", exp_samples: name === "healthy" ? passes : [] },
    ],
  };
}

describe("the Prometheus queries that the preview prints", () => {
  for (const { name, unchecked: { query } = {} } of bundledAddOns) {
    if (query === undefined) continue;

    it(`pass only while all replicas of ${name} are in sync`, function () {
      const tests = Object.entries(states[name] ?? assert.fail("no series")).map((state) =>
        ruleTest(query, state),
      );
      const directory = tempDirectory();
      const file = join(directory, "tests.json");
      writeFileSync(file, JSON.stringify({ tests }));
      const { error, status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file]);
      if (codeOf(error) === "ENOENT") skipBecause(this, "promtool is not on PATH");
      assert.equal(status, 0, `${String(stdout)}${String(stderr)}`);
    });

    it(`are those in the manual: ${name}`, () => {
      assert.ok(readFileSync(join(projectRoot(), "docs/workloads.md"), "utf8").includes(query));
    });
  }
});
