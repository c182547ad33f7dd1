import assert from "node:assert/strict";
import { join } from "node:path";
import type { Properties } from "../../provider/lifecycle/engine/properties";
import { attemptAnnotation, fallbackAnnotation } from "../../provider/model/fallback";
import { parseRecord, recordText } from "../../provider/state/run-record";
import { recordAnnotation } from "../../provider/ports/leases";
import { attachChecker } from "../../simulator/invariants";
import { armFault } from "../../simulator/cluster/faults";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import { sample } from "../support/sample";
import { buildAnnotatedNode, buildRecord } from "../unit/provider/state/build-record";
import { programDirectory } from "./runner/engine-process";
import { drive, reasonsOf, startUp, type Running } from "./runner/runs";
import { openFixture, type Fixture } from "./runner/fixture";
import { cordonByHuman, nodeAnnotations } from "./node-objects";
import { scenarioOf, type Scenario } from "./scenario/scenario";
import {
  assertReached,
  assertHealthy,
  invariantsOfOneRun,
  invariantOptions,
} from "./oracle/check-success";
import { applyLeftManifests } from "../../provider/run/upgrade/steps/upgrade-kubernetes";

const node = "demo-worker-1";
const requested = "1.13.0";
const leaseKey = { namespace: "kube-system", name: "pulumi-talos-upgrade" };

function openFive(request: Properties = {}, sim: Scenario["sim"] = {}): Promise<Fixture> {
  const from = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
  const to = { talosVersion: requested, kubernetesVersion: "1.35.1" };
  return openFixture(
    scenarioOf({
      seed: 1,
      sim: { controlPlanes: 3, workers: 2, ...from, ...sim },
      request: { ...to, ...request },
    }),
  );
}

const uidOf = ({ sim }: Fixture): string =>
  sim.kubernetes.get("Namespace", undefined, "kube-system")?.metadata.uid ?? "";
const pathOf = (fixture: Fixture): string =>
  join(programDirectory, "talos-backups", `journal-${uidOf(fixture)}.json`);

function recordIn({ sim }: Fixture): string | undefined {
  const lease = sim.kubernetes.get("Lease", leaseKey.namespace, leaseKey.name);
  return lease?.metadata.annotations?.[recordAnnotation];
}

/** A record from an earlier run. */
function leave(fixture: Fixture, text: string): void {
  const metadata = { ...leaseKey, annotations: { [recordAnnotation]: text } };
  const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec: {} };
  fixture.sim.kubernetes.create(lease);
  fixture.sim.log.length = 0;
}

function removeLease({ sim }: Fixture): void {
  sim.kubernetes.delete("Lease", leaseKey.namespace, leaseKey.name);
}

/** A journal of an earlier release, which used a ConfigMap or a file. */
function leaveJournal(fixture: Fixture, where: "ConfigMap" | "file", text: string): void {
  const metadata = { ...leaseKey, name: `${leaseKey.name}-journal` };
  const data = { "journal.json": text };
  if (where === "file") fixture.files.writeBytes(pathOf(fixture), Buffer.from(text, "utf8"));
  else fixture.sim.kubernetes.create({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
}

interface UpOptions {
  readonly name?: string;
  readonly request?: Properties;
  /** Called after each step of the clock. The process is killed when it returns true. */
  readonly isKilled?: (lines: readonly string[]) => boolean;
}

/** One `pulumi up`, watched by the invariant checker. */
async function runUp(
  fixture: Fixture,
  { name = "run", request = {}, isKilled = () => false }: UpOptions = {},
): Promise<Running> {
  const wanted = { ...fixture.request, ...request };
  const checker = attachChecker(fixture.sim, invariantsOfOneRun(wanted), invariantOptions(wanted));
  const run = startUp(fixture, { name, request });
  await drive(fixture.clock, () => isKilled(run.lines) || run.isOver());
  run.kill();
  if (run.outcome === undefined) fixture.clock.advance(120_000);
  assert.deepEqual(checker.finish(), []);
  return run;
}

/** All changes of the cluster in order, without lease and journal. */
function changesOf({ log }: SimulatedCluster): readonly string[] {
  return log
    .filter(({ isMutation, detail }) => isMutation && !/^(?:Lease|ConfigMap) /.test(detail))
    .map(({ node: at, action, detail }) => `${at ?? ""} ${action} ${detail}`);
}

const codesOf = (run: Running): readonly string[] => reasonsOf(run).map(({ code }) => code);

const unfinishedNotices = ({ lines }: Running): readonly string[] =>
  lines.filter((line) => line.startsWith("The previous run did not finish"));

function assertDone(fixture: Fixture, ran: Running): void {
  assert.deepEqual([ran.outcome?.kind, ...codesOf(ran)], ["done"]);
  assertReached(fixture.sim, fixture.request, [...fixture.sim.nodes.keys()]);
}

function assertNothingLeft(fixture: Fixture): void {
  const { kubernetes } = fixture.sim;
  const map = kubernetes.get("ConfigMap", leaseKey.namespace, `${leaseKey.name}-journal`);
  const file = fixture.files.contents.get(pathOf(fixture));
  assert.deepEqual([recordIn(fixture), map, file], [undefined, undefined, undefined]);
}

/** The image that upgrades the nodes to this version. */
function imageOf({ sim }: Fixture, version: string): string {
  const { id, factory } = sim.options.schematic ?? { id: "", factory: "" };
  return `${factory}/metal-installer/${id}:v${version}`;
}

/** The annotation of a node that fell back from this version. */
function fallbackFrom(
  fixture: Fixture,
  version: string,
  facts: object = { kind: "old-slot" },
): string {
  return JSON.stringify({ ...facts, image: imageOf(fixture, version), bootId: "b" });
}

/** A record that says that every node of this cluster fell back. */
function allFellBack(fixture: Fixture): string {
  const fallback = fallbackFrom(fixture, requested);
  const nodes = [...fixture.sim.nodes.keys()].map((name) =>
    buildAnnotatedNode({ node: name, fallback, cordon: "false" }),
  );
  return recordText(buildRecord({ clusterUid: uidOf(fixture), nodes }));
}

/** Records that must be ignored, by what is wrong with them. */
function recordsFor(fixture: Fixture): Readonly<Record<string, string>> {
  const names = [...fixture.sim.nodes.keys()];
  const clusterUid = uidOf(fixture);
  const fellBack = fallbackFrom(fixture, "1.11.0");
  const stale = buildRecord({
    clusterUid,
    step: { name: "upgrade-workers", since: 0 },
    nodes: [
      buildAnnotatedNode({ node: "demo-worker-9", fallback: fellBack, cordon: "false" }),
      ...names.map((name) =>
        buildAnnotatedNode({
          node: name,
          cordon: "true",
          fallback: fallbackFrom(fixture, "1.11.0"),
        }),
      ),
    ],
  });
  const otherSchematic = { kind: "other-schematic", extensions: ["none"] };
  const lying = buildRecord({
    clusterUid,
    run: { ...stale.run, stack: "another", runId: "\u001b[2Jrun" },
    startedAt: 4_000_000_000_000,
    step: { name: "verify-cluster\n[done]", since: 4_000_000_000_000 },
    backup: "/nowhere/at/all.snapshot",
    nodes: [
      buildAnnotatedNode({ node: "__proto__", fallback: fellBack }),
      ...names.map((name) =>
        buildAnnotatedNode({
          node: name,
          cordon: "false",
          attempt: JSON.stringify({
            image: imageOf(fixture, requested),
            bootId: fixture.sim.nodes.get(name)?.bootId,
          }),
          fallback: fallbackFrom(fixture, "1.12.0", otherSchematic),
        }),
      ),
    ],
  });
  const complete = allFellBack(fixture);
  return {
    stale: recordText(stale),
    "of another cluster": complete.replace(clusterUid, "11111111-2222-4333-8444-555555555555"),
    lying: recordText(lying),
    "without its end": complete.slice(0, Math.floor(complete.length / 2)),
    "without its last brace": complete.trimEnd().slice(0, -1),
    empty: "",
    "too large": `${" ".repeat(70_000)}${complete}`,
    "nested without end": `{"version":1,"clusterUid":"${clusterUid}","nodes":${"[".repeat(50_000)}`,
    "of no object": "[]",
    "with parts of the wrong kind": JSON.stringify({
      ...{ version: 1, clusterUid, startedAt: "2026-01-01T00:00:00Z" },
      ...{ run: 5, step: [], backup: {}, nodes: { length: 3 } },
    }),
  };
}

describe("the record of a run", () => {
  it("is ignored if it is stale, foreign, cut off, too large or wrong", async function () {
    const plain = await openFive();
    leave(plain, "{}");
    assertDone(plain, await runUp(plain));
    // An Event's generated name depends on timing, and only a run without an unfinished one pulls during the backup.
    const withoutSuffix = (change: string) => change.replace(/( Event \S+)-\w+$/, "$1");
    const expected = changesOf(plain.sim).map(withoutSuffix);
    assert.ok(expected.length > 50, String(expected.length));
    const kinds = Object.keys(recordsFor(await openFive()));
    for (const kind of sample(3, kinds)) {
      const fixture = await openFive();
      leave(fixture, recordsFor(fixture)[kind] ?? "");
      const ran = await runUp(fixture);
      assertDone(fixture, ran);
      assert.deepEqual(changesOf(fixture.sim).map(withoutSuffix), expected, kind);
      assertHealthy(fixture.sim);
      assertNothingLeft(fixture);
      // Only the final summary has several lines.
      const lines = ran.lines.flatMap((line) =>
        line.split(/\n(?=Backup from |Timeline and checks: )/),
      );
      assert.ok(
        lines.every((line) => !/\p{Cc}/u.test(line)),
        kind,
      );
    }
  });

  it("holds back all nodes that it reports as fallen back, and nothing is changed", async () => {
    const fixture = await openFive();
    leave(fixture, allFellBack(fixture));
    assert.deepEqual([...new Set(codesOf(await runUp(fixture)))], ["NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual(changesOf(fixture.sim), []);
    assert.equal(recordIn(fixture), allFellBack(fixture));
  });

  for (const [name, kubernetesVersion, isApplied] of [
    ["upgrade-kubernetes", "1.35.1", true],
    ["upgrade-kubernetes", "1.34.1", false],
    ["verify-kubernetes", "1.35.1", false],
  ] as const) {
    it(`${isApplied ? "applies" : "does not apply"} the manifests on their own after stopping at ${name}, with Kubernetes ${kubernetesVersion} everywhere`, async () => {
      const fixture = await openFive({}, { talosVersion: requested, kubernetesVersion });
      leave(
        fixture,
        recordText(buildRecord({ clusterUid: uidOf(fixture), step: { name, since: 0 } })),
      );
      const ran = await runUp(fixture);
      assertDone(fixture, ran);
      assert.equal(
        ran.lines.some((line) => line.includes(applyLeftManifests.title)),
        isApplied,
      );
    });
  }

  it("is on the Lease during a run, and is removed after its success", async () => {
    const fixture = await openFive();
    let seen = 0;
    const ran = await runUp(fixture, {
      isKilled: () => {
        if ((parseRecord(recordIn(fixture))?.nodes.length ?? 0) > 0) seen += 1;
        return false;
      },
    });
    assertDone(fixture, ran);
    assert.ok(seen > 0);
    assertNothingLeft(fixture);
  });

  it("cannot claim an operator's cordon", async () => {
    const fixture = await openFive({}, { workloads: [] });
    cordonByHuman(fixture.sim, node);
    const nodes = [buildAnnotatedNode({ node, cordon: "false" })];
    leave(fixture, recordText(buildRecord({ clusterUid: uidOf(fixture), nodes })));
    assertDone(fixture, await runUp(fixture));
    const cordoned = fixture.sim.kubernetes.get("Node", undefined, node);
    assert.equal((cordoned?.["spec"] as { unschedulable?: boolean }).unschedulable, true);
  });

  async function fallBack(): Promise<Fixture> {
    const fixture = await openFive();
    const clear = armFault(fixture.sim, { kind: "boot-fallback", node });
    assert.deepEqual(codesOf(await runUp(fixture)), ["NODE_FELL_BACK"]);
    clear();
    return fixture;
  }

  for (const where of ["lease", "ConfigMap", "file"] as const) {
    it(`in the ${where} alone holds back a node that fell back, until a retry is allowed`, async () => {
      const fixture = await fallBack();
      const text = recordIn(fixture) ?? "";
      if (where !== "lease") {
        removeLease(fixture);
        leaveJournal(fixture, where, text);
      }
      removeAnnotations(fixture.sim);
      await assertHeldBack(fixture);
    });
  }

  it("is not needed to hold back a node: the Node's annotations are enough", async () => {
    const fixture = await fallBack();
    const renamed = await runUp(fixture, { request: { lease: { name: "other" } } });
    assert.deepEqual(codesOf(renamed), ["NODE_FELL_BACK_BEFORE"]);
    removeLease(fixture);
    await assertHeldBack(fixture);
  });

  it("holds back a node that fell back after the run was killed, even if its Node is new", async function () {
    const fixture = await openFive();
    const clear = armFault(fixture.sim, { kind: "boot-fallback", node });
    const boots = fixture.sim.nodes.get(node)?.bootCount ?? 0;
    await runUp(fixture, {
      isKilled: () => (fixture.sim.nodes.get(node)?.bootCount ?? 0) > boots,
    });
    clear();
    fixture.clock.advance(900_000);
    assert.ok(nodeAnnotations(fixture.sim, node)[attemptAnnotation] !== undefined);
    removeAnnotations(fixture.sim);
    uncordon(fixture.sim);
    await assertHeldBack(fixture);
  });

  it("of a killed run is reported by the next one with its backup, and then removed", async function () {
    const steps = [
      "Upgrade Kubernetes.",
      "Upgrade the next control-plane node",
      "Upgrade the workers.",
    ];
    for (const step of sample(1, steps)) {
      const fixture = await openFive({ lease: { waitSeconds: 3_600 } });
      const begun = { at: 0 };
      await runUp(fixture, {
        name: "killed",
        isKilled: (lines) => {
          if (begun.at === 0 && lines.some((line) => line.startsWith(step)))
            begun.at = fixture.clock.now();
          return begun.at > 0 && fixture.clock.now() > begun.at + 40_000;
        },
      });
      assert.ok(begun.at > 0, step);
      const left = parseRecord(recordIn(fixture));
      assert.equal(left?.run.runId, "killed");
      assert.match(left.backup ?? "", /backups.*\.snapshot\.age$/);
      fixture.clock.advance(900_000);
      const next = await runUp(fixture, { name: "next" });
      assertDone(fixture, next);
      assert.equal(unfinishedNotices(next).length, 1, step);
      assert.ok(
        unfinishedNotices(next)[0]?.includes(left.backup ?? "-"),
        unfinishedNotices(next)[0],
      );
      assertNothingLeft(fixture);
    }
  });

  it("protects the only snapshot from before a killed run, even if restoring it was never tried", async () => {
    const day = 25 * 3_600_000;
    const fixture = await openFive({
      allow: ["unproven-backup"],
      backup: { proof: "restore" },
      lease: { waitSeconds: 3_600 },
    });
    const unproven = () => filesOf(fixture, ".untried.age");
    const clear = armFault(fixture.sim, { kind: "disk-full", isForRestore: true });
    await runUp(fixture, {
      name: "killed",
      isKilled: (lines) => lines.some((line) => line.startsWith("Upgrade the workers.")),
    });
    clear();
    const accepted = unproven();
    assert.deepEqual(accepted, [parseRecord(recordIn(fixture))?.backup]);
    fixture.clock.advance(day);
    assertDone(fixture, await runUp(fixture, { name: "next" }));
    assert.deepEqual(unproven(), accepted);
  });

  it("still names a node that fell back after later runs succeeded", async () => {
    const fixture = await fallBack();
    removeAnnotations(fixture.sim);
    for (const [kubernetesVersion, failures] of [
      ["1.35.2", 1],
      ["1.35.3", 0],
    ] as const) {
      fixture.clock.advance(86_400_000);
      const request = {
        upgradeType: "k8s",
        kubernetesVersion,
        backup: { retention: { newest: 1 } },
      };
      const ran = await runUp(fixture, { request });
      assert.deepEqual([codesOf(ran), unfinishedNotices(ran).length], [[], failures]);
      assert.equal(parseRecord(recordIn(fixture))?.nodes[0]?.node, node);
    }
    assert.equal(filesOf(fixture, ".snapshot.age").length, 1);
    const again = await runUp(fixture, { request: { kubernetesVersion: "1.35.3" } });
    assert.deepEqual(codesOf(again), ["NODE_FELL_BACK_BEFORE"]);
  });
});

function filesOf({ files }: Fixture, ending: string): readonly string[] {
  return [...files.contents.keys()].filter((path) => path.endsWith(ending));
}

/** A Node that was deleted and registered again has no annotations. */
function removeAnnotations(sim: SimulatedCluster): void {
  for (const each of sim.kubernetes.list("Node")) {
    const {
      [fallbackAnnotation]: _fallback,
      [attemptAnnotation]: _attempt,
      ...others
    } = each.metadata.annotations ?? {};
    sim.kubernetes.update({ ...each, metadata: { ...each.metadata, annotations: others } });
  }
}

function uncordon(sim: SimulatedCluster): void {
  for (const each of sim.kubernetes.list("Node"))
    sim.kubernetes.update({ ...each, spec: { ...(each.spec as object), unschedulable: false } });
}

/** Runs without permission must write nothing, and a run that allows the retry must succeed. */
async function assertHeldBack(fixture: Fixture): Promise<void> {
  const { sim, clock } = fixture;
  const before = changesOf(sim).length;
  for (let time = 0; time < 3; time += 1) {
    const refused = await runUp(fixture);
    assert.deepEqual(codesOf(refused), ["NODE_FELL_BACK_BEFORE"]);
    clock.advance(300_000);
  }
  assert.equal(changesOf(sim).length, before);
  const named = await runUp(fixture, {
    request: { allow: [`retry-fallback:${node}`], lease: { waitSeconds: 3_600 } },
  });
  assertDone(fixture, named);
  assertNothingLeft(fixture);
}
