import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import semver from "semver";
import { describeSurvey } from "../../../../cli/versions/describe-survey";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { surveyCluster } from "../../../../cli/versions/subjects";
import type { Survey } from "../../../../cli/versions/survey";
import { optionToWrite } from "../../../../cli/versions/run-versions";
import type { VersionHistory } from "../../../../provider/model/gate";
import type { Request } from "../../../../provider/model/request";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { PortError } from "../../../../provider/ports";
import { allowing, buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import {
  type FakeEnvironment,
  fakeEnvironment,
  seizeLease,
} from "../../provider/lifecycle/support/fake-dependencies";
import { buildHop, buildRecord, freeLease } from "../../provider/state/build-record";
import { advisory } from "./run-command";

describe("surveying a live cluster", () => {
  let sim: FakeEnvironment;
  let observations: number;

  beforeEach(async () => {
    sim = await fakeEnvironment();
    observations = 0;
  });

  afterEach(() => {
    sim.remove();
  });

  const unreachable = () => Promise.reject(new PortError({ kind: "unreachable", message: "down" }));
  const survey = (settings: Partial<Request> = {}, history?: VersionHistory): Promise<Survey> =>
    surveyCluster(
      buildRequest({ backupDirectory: sim.directory, ...settings }),
      {
        ...sim.dependencies,
        openCluster: async (request) => ({
          ...(await sim.dependencies.openCluster(request)),
          talos: new Proxy({}, { get: () => unreachable }) as never,
          observe: () => {
            observations += 1;
            return Promise.resolve(sim.snapshot);
          },
        }),
      },
      history,
    );
  const describeIt = async (): Promise<string> =>
    describeSurvey(await survey(), { paint: plainTerminal("/").stdout, columns: 80 });

  it("observes once, and shows mixed versions as a range", async () => {
    const snapshot = buildSnapshot();
    sim.snapshot = withNode(snapshot, snapshot.nodes[0]?.name ?? "", { talosVersion: "1.13.0" });
    assert.match(await describeIt(), /^Running +Talos 1\.12\.0 to 1\.13\.0 .*\nPatch +1\.13\./);
    assert.deepEqual([observations, sim.calls.closed], [1, 1]);
  });

  it("does not call a version running that a hold keeps from every node, and does not write it", async () => {
    const nodes = [sim.snapshot.nodes[0]?.name ?? ""];
    const image = { schematic: undefined, schematicId: undefined, installerImage: undefined };
    const overrides = [{ ...image, nodes, talosVersion: "1.12.0", rebootMode: undefined }];
    const found = await survey({ nodes, overrides });
    const text = describeSurvey(found, { paint: plainTerminal("/").stdout, columns: 80 });
    assert.doesNotMatch(text, /already running|no reboot|Up to date/);
    assert.throws(() => optionToWrite(found, "minor"), { code: "PLAN_REFUSED" });
    assert.deepEqual(optionToWrite(await survey({ overrides }), "patch").held, nodes);
  });

  for (const component of ["talos", "kubernetes"] as const)
    it(`writes the patch before a ${component} version that has failed, unless every node runs that now`, async () => {
      const version = optionToWrite(await survey(), "patch")[component];
      const rejected = [{ component, version, reason: "failed", time: "2026-01-01T00:00:00Z" }];
      const history = { talos: [], kubernetes: [], lastRun: null, rejected };
      const found = await survey({}, history);
      const other = optionToWrite(found, "patch");
      assert.deepEqual([semver.inc(other[component], "patch"), other.refusals], [version, []]);
      assert.equal(found.notes.filter((note) => note.includes(version)).length, 1);
      assert.deepEqual(optionToWrite(found, "minor").failed, []);
      sim.snapshot = buildSnapshot({ [`${component}Version`]: version });
      assert.deepEqual(optionToWrite(await survey({}, history), "patch").failed, []);
    });

  it("prints one command for all the hazards of a row", async () => {
    sim.snapshot = buildSnapshot({ controlPlaneNodes: 1 });
    const commands = (await describeIt()).match(/set allow .*/g) ?? [];
    assert.ok(commands.some((each) => each.includes("etcd-minor-crossing")));
    assert.ok(commands.every((each) => each.includes("control-plane-downtime")));
  });

  describe("after an unfinished upgrade", () => {
    const recordHop = (hop: BegunHop) =>
      sim.leases.create(freeLease(buildRecord({ clusterUid: sim.snapshot.clusterUid, hop })));
    const withAdvisory = (fields: object): Partial<Request> => {
      const supportMatrix = join(sim.directory, "matrix.json");
      const own = advisory("own", { component: "kubernetes", to: "*", ...fields });
      writeFileSync(supportMatrix, JSON.stringify({ advisories: [own] }));
      return { supportMatrix };
    };
    const patchSeverity = async (settings: Partial<Request>) => {
      const [patch] = (await survey(settings)).rows;
      assert.equal(patch?.kind, "option");
      return patch.advisories.find((match) => match.advisory.code === "own")?.advisory.severity;
    };

    it("does not refuse the replacement of a failed version for an avoidable advisory", async () => {
      const settings = withAdvisory({ when: { role: "worker" }, talos: "1.12.0" });
      assert.equal(await patchSeverity(settings), "blocker");
      const failed = { to: "1.34.2", goal: { kubernetes: "1.34.2" }, failure: {} };
      await recordHop(buildHop({ kind: "kubernetes", from: "1.34.1", nodes: [], ...failed }));
      assert.equal(await patchSeverity(settings), "warning");
    });

    it("applies an entry of allow for the version that it has installed on all nodes", async () => {
      const { talos } = optionToWrite(await survey(), "patch");
      sim.snapshot = buildSnapshot({ talosVersion: talos });
      const settings = {
        ...withAdvisory({ severity: "blocker", hazard: "manual-step" }),
        allow: allowing(`manual-step@${talos}`),
      };
      assert.equal(await patchSeverity(settings), "blocker");
      await recordHop(buildHop({ to: talos, goal: { talos }, nodes: [] }));
      assert.equal(await patchSeverity(settings), "warning");
    });
  });

  it("blocks every row for an unreadable node, unless another run is upgrading it", async () => {
    const down = { name: "down", address: "10.5.0.9", role: "worker", reason: "down" } as const;
    sim.snapshot = { ...buildSnapshot(), unreadable: [down] };
    assert.equal((await survey()).isComplete, false);
    assert.match(await describeIt(), /refused NODE_UNREADABLE \(Patch, Next minor, Newest\)/);
    await seizeLease(sim);
    const text = await describeIt();
    assert.doesNotMatch(text, /NODE_UNREADABLE/);
    assert.match(text, /bob@desk/);
  });
});
