import assert from "node:assert/strict";
import {
  imageFactory,
  imageRegistry,
} from "../../../../../provider/adapters/image-factory/image-factory";
import { factoryMatrix } from "../../../../../provider/lifecycle/connect/factory-matrix";
import {
  changeFactory,
  type FactoryState,
} from "../../../../../simulator/cluster/factory/releases";
import { armFault } from "../../../../../simulator/cluster/faults";
import { fixedMatrix } from "../../../../support/releases";
import { serveCluster } from "../../../simulator/image-factory/serve-cluster";
import { recordingClock } from "../../adapters/image-factory/fake-web";

async function query(hosts: readonly string[], pinnedMinors: readonly string[] = []) {
  const web = { clock: recordingClock() };
  const ports = { factory: imageFactory(web), registry: imageRegistry(web) };
  const result = await factoryMatrix({ matrix: fixedMatrix, pinnedMinors }, hosts, ports);
  return { ...result, latest: result.matrix.talos.find(({ minor }) => minor === "1.13")?.latest };
}

describe("factoryMatrix, over HTTP", () => {
  const from = (first: number) => Array.from({ length: 30 }, (_, each) => `1.13.${first + each}`);
  const cases: readonly [string, FactoryState, string, readonly string[]][] = [
    ["takes the newest patch", {}, "1.13.20", []],
    ["skips a broken one", { broken: ["1.13.20"] }, "1.13.19", ["1.13.20"]],
    ["reads an older factory", { ignoresBrokenQuery: true }, "1.13.20", []],
    ["skips one that the data forbids", { missing: from(2) }, "1.13.0", []],
    ["keeps the data for a minor that is not listed", { missing: from(0) }, "1.13.10", []],
  ];
  for (const [title, state, latest, broken] of cases) {
    it(title, () =>
      serveCluster(async ({ sim, host }) => {
        changeFactory(sim, { published: ["1.13.20"], ...state });
        const result = await query([host]);
        assert.deepEqual([result.isLive, result.latest, result.broken], [true, latest, broken]);
      }),
    );
  }

  it("takes what all factories have, and keeps a pinned minor", () =>
    serveCluster((first) =>
      serveCluster(async (second) => {
        changeFactory(first.sim, { published: ["1.13.21"] });
        changeFactory(second.sim, { published: ["1.13.20"] });
        assert.equal((await query([first.host, second.host])).latest, "1.13.20");
        assert.equal((await query([first.host], ["1.13"])).latest, "1.13.10");
      }),
    ));

  it("returns the data and the reason if the factory is unreachable", () =>
    serveCluster(async ({ sim, host }) => {
      armFault(sim, { kind: "factory-unreachable" });
      const { matrix, isLive, problem } = await query([host]);
      assert.deepEqual([matrix, isLive, problem?.startsWith(host)], [fixedMatrix, false, true]);
    }));
});
