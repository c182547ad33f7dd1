import assert from "node:assert/strict";
import {
  describeStatus,
  readStatus,
  type Status,
  statusAsJson,
  verdictOf,
  withPreflight,
} from "../../../../cli/status";
import { fieldsOf } from "../../../../provider/model/fields";
import { type Leases, recordAnnotation } from "../../../../provider/ports/leases";
import {
  holderEndedAnnotation,
  inFlightAnnotation,
  progressAnnotation,
  progressText,
} from "../../../../provider/lease/lease";
import { recordText } from "../../../../provider/state/run-record";
import { backupStores } from "../../../../provider/backup/stores/open-stores";
import { pauseAnnotation } from "../../../../provider/state/pause";
import { expiringCredentials } from "../../../support/credentials";
import { withNode } from "../../../support/snapshot-builder";
import { blocker, note } from "../plan/example-view";
import { allowing, buildRequest } from "../../../support/request-builder";
import {
  type FakeEnvironment,
  fakeEnvironment,
} from "../../provider/lifecycle/support/fake-dependencies";
import { buildRecord, freeLease } from "../../provider/state/build-record";
import { heldLease, holder } from "../lease/held-lease";

describe("status", () => {
  let sim: FakeEnvironment;

  beforeEach(async () => {
    sim = await fakeEnvironment();
  });

  afterEach(() => {
    sim.remove();
  });

  const read = (
    isAsked = true,
    request = buildRequest(),
    leases: Leases = sim.leases,
  ): Promise<Status> => {
    const { clock, files, openCluster } = sim.dependencies;
    const dependencies = {
      clock,
      files,
      backupStores: backupStores({ clock, files }),
      openCluster: async (opened: typeof request) => ({ ...(await openCluster(opened)), leases }),
    };
    const asked = { ...request, backupDirectory: sim.directory };
    return readStatus(asked, isAsked, { ...sim.dependencies, ...dependencies });
  };
  const render = async (...given: Parameters<typeof read>): Promise<string> =>
    describeStatus(await read(...given), sim.now);

  for (const hasVersions of [true, false])
    it(`reports a run record of an unknown version ${hasVersions ? "with" : "without"} requested versions`, async () => {
      await sim.leases.create(freeLease('{"version":3}'));
      const json = statusAsJson(await read(hasVersions), sim.now);
      const { verdict, refusals } = json as { verdict: string; refusals: { code: string }[] };
      assert.deepEqual(
        [verdict, refusals.map(({ code }) => code)],
        ["refused", ["RUN_RECORD_UNSUPPORTED"]],
      );
      assert.match(await render(hasVersions), /version 3/);
    });

  it("matches the golden output: running versions, no upgrade in progress, pending changes", async () => {
    const lines = (await render()).split("\n");
    assert.match(lines[0] ?? "", /^Running: Talos 1\.12\.0, Kubernetes 1\.34\.1 on \d+ nodes\.$/);
    assert.match(lines[1] ?? "", /: control plane 0\/\d, .*Talos 0\/\d\.$/);
    assert.equal(lines[2], "Nobody is upgrading it.");
    assert.match(lines[3] ?? "", /^Pending: 2 hops, .*Talos 1\.12\.0 → 1\.13\.0\.$/);
    assert.equal(lines[4], "No etcd backup of it was found.");
    assert.equal(sim.calls.closed, 1);
    const reached = buildRequest({ talosVersion: "1.12.0", kubernetesVersion: "1.34.1" });
    assert.match(await render(true, reached), /\nNothing is pending\.\n/);
    assert.match(await render(false), /\nPending: unknown without the requested versions/);
  });

  it("summarizes a plan without hops, whose first line is about the backup", async () => {
    const status = await read();
    const plan = {
      ...{ hops: [], hazards: [], lines: ["back up etcd before the first change"] },
      changes: [{ kind: "restore-cordon", node: "demo-worker-1", staysCordoned: false }],
    } as const;
    const planned = { kind: "plan", plan } as const;
    const text = describeStatus({ ...status, planned, pending: plan.lines }, sim.now);
    assert.match(text, /^Pending: .*cordon/m);
  });

  it("names held nodes and their setting instead of reporting nothing", async () => {
    const nodeSelector = { matchLabels: { a: "b" } };
    const text = await render(true, buildRequest({ kubernetesVersion: "1.34.1", nodeSelector }));
    assert.match(text, /1\.12\.0 .*nodeSelector.*demo-worker-1/);
    assert.doesNotMatch(text, /Nothing is pending/);
  });

  it("does not deny the backup that a run has recorded elsewhere", async () => {
    const unfinished = [buildRecord({ backup: "s3://backups/demo.snapshot" })];
    const text = describeStatus({ ...(await read()), unfinished }, sim.now);
    assert.match(text, /demo\.snapshot[^]*list-backups/);
    assert.doesNotMatch(text, /No etcd backup/);
  });

  it("warns of a talosconfig that expires, with the renewal of its file", async () => {
    const path = `${sim.directory}/my config`;
    const { talosconfig } = await expiringCredentials(sim.now + 86_400_000);
    await sim.dependencies.files.writeText(path, talosconfig, 0o600);
    const request = buildRequest({ talosconfig: { kind: "path", path }, context: "demo" });
    const status = await read(false, request);
    assert.match(JSON.stringify(statusAsJson(status, sim.now)), /"warnings":.*certificate-expires/);
    assert.match(
      describeStatus(status, sim.now),
      /\n {2}mkdir .*\n.*my config' --context demo config new .*\n.*set talosconfigPath .*\n.*rm context/,
    );
  });

  it("names nodes that are not Ready", async () => {
    sim.snapshot = withNode(sim.snapshot, "demo-worker-2", { kubernetesReady: false });
    assert.deepEqual((await render(false)).match(/demo-\S+\d/g), ["demo-worker-2"]);
  });

  it("shows a pause, also without the requested versions", async () => {
    const { leases } = await heldLease({
      holder: "",
      annotations: { [pauseAnnotation]: "freeze" },
    });
    assert.match(await render(false, buildRequest(), leases), /freeze.*\n.*resume/);
  });

  it("names a held release, whether it is requested or not, until allow releases it", async () => {
    const image = "ghcr.io/siderolabs/installer:v1.13.0";
    const node = "demo-worker-1";
    const rejected = [{ node, kind: "rolled-back", image, from: "1.12.0", bootId: "" }] as const;
    const record = recordText(buildRecord({ clusterUid: sim.snapshot.clusterUid, rejected }));
    const { leases } = await heldLease({ holder: "", annotations: { [recordAnnotation]: record } });
    const back = buildRequest({ talosVersion: "1.12.0" });
    for (const request of [back, buildRequest()]) {
      const status = await read(true, request, leases);
      assert.partialDeepStrictEqual(statusAsJson(status, sim.now), {
        heldReleases: [{ release: "Talos 1.13.0", nodes: [node] }],
      });
      assert.doesNotMatch(describeStatus(status, sim.now), /Talos 1\.13\.0 has failed/);
      assert.match(describeStatus(status, sim.now), /Talos 1\.13\.0[^]* versions/);
    }
    const retry = buildRequest({ allow: allowing(`retry-fallback:${node}@1.13.0`) });
    assert.deepEqual((await read(true, retry, leases)).heldReleases, []);
  });

  it("is refused by a preflight blocker, unless a run holds the Lease", async () => {
    const { leases } = await heldLease({ renewedAt: sim.now });
    const verdict = async (status: Status, finding: typeof note) =>
      verdictOf(await withPreflight(status, () => Promise.resolve([finding])), sim.now);
    const [idle, running] = [await read(), await read(true, buildRequest(), leases)];
    assert.deepEqual(
      [await verdict(idle, blocker), await verdict(idle, note), await verdict(running, blocker)],
      ["refused", "pending", "pending"],
    );
  });

  it("reports an unreadable store instead of a missing backup", async () => {
    const request = buildRequest();
    const stores = [{ kind: "module", module: "gone", options: {} }] as const;
    const text = await render(true, {
      ...request,
      backupStorage: { ...request.backupStorage, stores },
    });
    assert.match(text, /\nCannot determine .*backup\.\ngone cannot be read: /);
  });

  it("shows the holder, its operations in flight and its step", async () => {
    const run = { who: "alice", host: "laptop", stack: "dev", processId: 4711, runId: "8f2a" };
    const record = recordText(buildRecord({ run }));
    const annotations = { [inFlightAnnotation]: "demo-worker-1", [recordAnnotation]: record };
    const { leases } = await heldLease({ annotations, renewedAt: sim.now });
    const text = await render(true, buildRequest(), leases);
    assert.match(text, /owned by alice@laptop[^]*In flight: demo-worker-1/);
    assert.match(text, /At step "Upgrade the workers"/);
  });

  it("reports a restore instead of the run that took the backup", async () => {
    const status = await read(true, buildRequest(), (await heldLease({})).leases);
    assert.ok(status.lease);
    const lease = { ...status.lease, resourceVersion: "900000000" };
    assert.match(describeStatus({ ...status, lease }, sim.now), /restored/);
    assert.doesNotMatch(describeStatus(status, sim.now), /restored/);
  });

  it("counts no kubelets for a version that only other components run", async () => {
    const status = await read();
    const nodes = status.snapshot.nodes.map((node) => ({ ...node, kubeletVersion: "1.33.0" }));
    const text = describeStatus({ ...status, snapshot: { ...status.snapshot, nodes } }, sim.now);
    assert.match(text, /1\.34\.1 \(\D+\) and 1\.33\.0 \(\d kubelets\)/);
  });

  it("reports an unfinished run", async () => {
    const { clusterUid } = sim.snapshot;
    await sim.leases.create(freeLease(buildRecord({ clusterUid })));
    assert.match(await render(), /Nobody is upgrading it\.\nThe previous run did not finish: /);
    assert.doesNotMatch(await render(), /This run/);
  });

  const progress = progressText({
    overview: "1/5 done, ~8 min",
    active: ["demo-worker-1"],
    doing: "demo-worker-1: Waiting, 50 s: beforeNode hook",
    rows: new Map([["demo-worker-1", "Waiting, 50 s: beforeNode hook"]]),
  });
  const holders = [
    ["that renews its Lease", -30_000, {}, "running"],
    ["whose lease has expired", -6 * 3_600_000, {}, "stale"],
    ["whose clock is ahead", 3_600_000, {}, "stale"],
    ["that was terminated", -1_000, { [holderEndedAnnotation]: holder }, "dead"],
  ] as const;
  for (const [title, offsetMs, marks, state] of holders) {
    it(`reports a holder ${title} as ${state}`, async () => {
      const annotations = { [progressAnnotation]: progress, ...marks };
      const { leases } = await heldLease({ annotations, renewedAt: sim.now + offsetMs });
      const status = await read(true, buildRequest(), leases);
      assert.equal(fieldsOf(statusAsJson(status, sim.now))["state"], state);
      const text = describeStatus(status, sim.now);
      assert.equal(text.match(/demo-worker-1: Waiting, 50 s: beforeNode hook/g)?.length, 1);
      assert.equal(/In flight|~8 min/.test(text), state === "running", text);
    });
  }

  it("reports no refusal for a cluster that a live run is changing", async () => {
    sim.snapshot = { ...sim.snapshot, etcd: sim.snapshot.etcd.slice(1) };
    const verdictAt = async (renewedAt: number) => {
      const { leases } = await heldLease({ renewedAt });
      return verdictOf(await read(true, buildRequest(), leases), sim.now);
    };
    assert.deepEqual(
      [await verdictAt(sim.now), await verdictAt(sim.now - 3_600_000)],
      ["pending", "refused"],
    );
  });

  it("counts the nodes of each version, and names those that are unreachable", async () => {
    const status = await read();
    const [first, second, ...others] = status.snapshot.nodes;
    assert.ok(first !== undefined && second !== undefined);
    const nodes = [{ ...first, talosVersion: "1.13.0" }, ...others];
    const snapshot = { ...status.snapshot, nodes, unreadable: [{ ...second, reason: "down" }] };
    const text = describeStatus({ ...status, snapshot }, sim.now);
    assert.ok(text.includes(`1.13.0 (1 node) and 1.12.0 (${others.length} nodes)`), text);
    assert.ok(text.includes(`Unreachable: ${second.name}.`), text);
  });
});
