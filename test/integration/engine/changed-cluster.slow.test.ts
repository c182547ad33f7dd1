import assert from "node:assert/strict";
import { join } from "node:path";
import { createServer, type Server } from "node:net";
import { changeOutOfBand } from "../../../simulator/control/control-server";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { storedCluster } from "./support/engine";
import { mutationsOf, openFixture, type Fixture } from "./support/fixture";

describe("engine: a cluster that is changed out of band", function () {
  let fixture: Fixture;

  before(async () => {
    fixture = await openFixture({ sim: { controlPlanes: 1, workers: 2 } });
    await fixture.openStack("dev");
    await fixture.succeeds("up");
    fixture.configure({ talosVersion: "1.13.0" });
  });

  after(() => {
    fixture.close();
  });

  it("drops a node that was upgraded out of band from the plan", async () => {
    const before = await fixture.plan();
    changeOutOfBand(fixture.simulator.sim, { node: "demo-worker-1", talosVersion: "1.13.0" });
    const after = await fixture.plan();
    const movesIn = (plan: readonly string[]) => plan.filter((line) => /^\[.*→/.test(line));
    assert.equal(movesIn(before).filter((line) => line.includes("demo-worker-1")).length, 1);
    assert.deepEqual(
      movesIn(after),
      movesIn(before).filter((line) => !line.includes("demo-worker-1")),
    );
    const drift = after.filter((line) => line.includes("demo-worker-1"));
    assert.equal(drift.length, 1, after.join("\n"));
    assert.match(drift[0] ?? "", /^\[demo-worker-1 [\d.]+\] ahead: Talos 1\.13\.0, /);
  });

  it("puts live values into state on refresh, and touches nothing", async () => {
    const before = mutationsOf(fixture).length;
    await fixture.succeeds("refresh");
    const { outputs } = storedCluster(fixture.engine, "dev");
    assert.deepEqual(
      outputs.nodes.map(({ name, talosVersion }) => `${name} ${talosVersion}`),
      ["demo-control-plane-1 1.12.0", "demo-worker-1 1.13.0", "demo-worker-2 1.12.0"],
    );
    // Refresh compares with the inputs of the last `up`, which the cluster had reached.
    assert.equal(outputs.talosVersion, "1.12.0");
    assert.equal(mutationsOf(fixture).length, before);
  });

  it("only updates the state once all nodes run the requested version", async () => {
    for (const node of ["demo-control-plane-1", "demo-worker-2"]) {
      changeOutOfBand(fixture.simulator.sim, { node, talosVersion: "1.13.0" });
    }
    const before = mutationsOf(fixture).length;
    assert.deepEqual(await fixture.plan(), []);
    await fixture.succeeds("up");
    assert.equal(storedCluster(fixture.engine, "dev").outputs.talosVersion, "1.13.0");
    assert.equal(mutationsOf(fixture).length, before);
    await fixture.succeeds("preview --expect-no-changes");
  });
});

describe("engine: the identity of a cluster", function () {
  let fixture: Fixture;
  let other: Simulator;

  before(async () => {
    fixture = await openFixture();
    await fixture.openStack("dev");
    const directory = join(fixture.engine.directory, "other");
    const sim = { controlPlanes: 1, workers: 1, workloads: [], seed: 2 };
    other = await startSimulator({ sim, directory });
    await fixture.succeeds("up");
  });

  after(() => {
    assert.deepEqual(mutationsOf(fixture), []);
    assert.deepEqual(
      other.sim.log.filter(({ isMutation }) => isMutation),
      [],
    );
    other.stop();
    fixture.close();
  });

  it("refuses a kubeconfig of another cluster than the talosconfig's", async () => {
    fixture.configure({ talosVersion: "1.13.0", kubeconfigPath: other.kubeconfigPath });
    assert.match(await fixture.fails("preview"), /CLUSTER_MISMATCH/);
  });

  it("accepts the cluster's own kubeconfig", async () => {
    fixture.configure({ kubeconfigPath: fixture.simulator.kubeconfigPath });
    await fixture.succeeds("preview");
  });

  it("refuses another cluster than the one in state, and prints the setting that allows it", async () => {
    await fixture.engine.setSecret("dev", "talosconfig", other.talosconfig);
    fixture.configure();
    const output = await fixture.fails("preview");
    assert.match(output, /CLUSTER_CHANGED/);
    assert.match(output, /pulumi config set allow '\[.*"cluster-changed@[\d.]+"\]'/);
  });

  it("keeps the old values on refresh when the credentials now point to another cluster", async () => {
    // Refresh uses the credentials of the last `up`, which still lead to the first cluster.
    await fixture.succeeds("refresh");
    assert.ok(fixture.engine.state("dev").includes("demo-control-plane-1"));
  });

  it("adopts the other cluster when the hazard is allowed", async () => {
    const allow = ["control-plane-downtime", "cluster-changed@1.12.0"];
    fixture.configure({ allow });
    await fixture.succeeds("up");
    const uid = other.sim.kubernetes.get("Namespace", undefined, "kube-system")?.metadata.uid;
    assert.ok(typeof uid === "string" && fixture.engine.state("dev").includes(uid));
    fixture.configure();
    await fixture.succeeds("preview --expect-no-changes");
  });
});

describe("engine: a cluster that cannot be reached, with onUnreachable: warn", function () {
  let fixture: Fixture;
  let silence: Server;

  before(async () => {
    fixture = await openFixture();
    await fixture.openStack("dev");
    fixture.configure({ onUnreachable: "warn" });
    await fixture.succeeds("up");
    // Accepts connections and never responds, which is the slowest way to be unreachable.
    silence = createServer();
    await new Promise<void>((resolve) => silence.listen(0, "127.0.0.1", resolve));
    const port = (silence.address() as { port: number }).port;
    const talosconfig = fixture.simulator.talosconfig.replace(
      /127\.0\.0\.1:\d+/g,
      `127.0.0.1:${String(port)}`,
    );
    await fixture.engine.setSecret("dev", "talosconfig", talosconfig);
  });

  after(() => {
    silence.close();
    fixture.close();
  });

  it("keeps old values in a preview, warns loudly and plans nothing", async () => {
    const { output } = await fixture.succeeds("preview --expect-no-changes");
    assert.match(output, /warning: THE CLUSTER CANNOT BE REACHED/);
  });

  it("plans nothing for another request either, and fails up before anything is touched", async () => {
    fixture.configure({ talosVersion: "1.13.0", onUnreachable: "warn" });
    assert.deepEqual(await fixture.plan(), []);
    const before = fixture.engine.state("dev");
    const output = await fixture.fails("up");
    assert.match(output, /The cluster cannot be reached\..*Changed so far: nothing\./s);
    const after = fixture.engine.state("dev");
    assert.match(after, /"lastUnreachable"/);
    assert.deepEqual(
      outputsIn(after.replace(/"lastUnreachable": *"[^"]*",/g, "")),
      outputsIn(before),
    );
  });

  it("keeps the cluster on refresh", async () => {
    // Refresh uses the credentials of the last `up`, which still lead to the simulator.
    fixture.simulator.stop();
    fixture.configure();
    const { output } = await fixture.succeeds("refresh");
    assert.match(output, /the old ones are kept/);
    assert.match(fixture.engine.state("dev"), /demo-control-plane-1/);
  });

  it("always fails with onUnreachable: fail", async () => {
    fixture.configure({ onUnreachable: "fail" });
    const output = await fixture.fails("preview");
    assert.match(output, /CLUSTER_UNREACHABLE/);
    assert.match(await fixture.fails("up"), /CLUSTER_UNREACHABLE/);
  });

  it("is removed from the state by destroy anyway", async () => {
    await fixture.succeeds("destroy");
  });
});

function outputsIn(state: string): unknown {
  const { checkpoint } = JSON.parse(state) as {
    checkpoint: { latest: { resources: { type: string; outputs?: object }[] } };
  };
  const isCluster = ({ type }: { type: string }) => type.endsWith("/talos:Talos");
  const outputs = checkpoint.latest.resources.find(isCluster)?.outputs ?? {};
  // Secrets are re-encrypted whenever the state is written.
  return Object.fromEntries(
    Object.entries(outputs).filter(([, value]) => !JSON.stringify(value).includes("ciphertext")),
  );
}
