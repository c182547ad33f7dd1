import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { clusterIn } from "./support/engine";
import { mutationsOf, openFixture, type Fixture } from "./support/fixture";

describe("engine: preflight checks in a preview", function () {
  let fixture: Fixture;
  const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
  const worker = "demo-worker-1";

  before(async () => {
    fixture = await openFixture({ sim: { controlPlanes: 1, workers: 2 } });
    await fixture.openStack("dev");
    fixture.configure(request);
  });

  after(() => {
    assert.deepEqual(mutationsOf(fixture), []);
    fixture.close();
  });

  const runPreview = async () => {
    const digest = await fixture.engine.preview("dev");
    return {
      plan: clusterIn(digest).newState?.inputs?.["plan"],
      messages: (digest.diagnostics ?? []).map(({ message }) => message).join("\n"),
    };
  };

  it("report only what concerns the versions of a healthy cluster, and warn without changing the plan", async () => {
    const healthy = await runPreview();
    const codes = healthy.messages.match(/\((?:[a-z]+-)+[a-z]+\)$/gm);
    assert.deepEqual(codes?.toSorted(), [
      "(backup-planned)",
      "(no-rollback)",
      "(parallel-statefulsets-stuck)",
      "(stored-configurations)",
      "(talos-patch-newer)",
    ]);
    const clear = injectDefect(fixture.simulator.sim, {
      kind: "long-grace-period",
      node: worker,
      seconds: 7_200,
    });
    const { plan, messages } = await runPreview();
    assert.match(messages, /\[demo-worker-1\] .*\n.*\n\s*\(grace-period-too-long\)/);
    assert.deepEqual(plan, healthy.plan);
    clear();
  });

  it("report all blocking findings at once, with remedies", async () => {
    // A surge would let the only replica leave in spite of its PodDisruptionBudget.
    fixture.configure({ ...request, drain: { surge: false } });
    const clears = [
      injectDefect(fixture.simulator.sim, { kind: "budget-without-disruptions", node: worker }),
      injectDefect(fixture.simulator.sim, { kind: "managed-elsewhere", by: "omni" }),
      injectDefect(fixture.simulator.sim, {
        kind: "missing-permission",
        verb: "create",
        resource: "leases",
      }),
    ];
    const output = await fixture.fails("preview --diff");
    assert.match(output, /\(drain-blocked-by-budget\)/);
    assert.match(output, /\(managed-by-omni\)/);
    assert.match(output, /cannot create leases\.coordination\.k8s\.io.* kube-system\./);
    for (const clear of clears) clear();
    fixture.configure(request);
  });

  it("check that the image exists in the Image Factory", async () => {
    const image =
      "factory.talos.dev/metal-installer/613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245:v1.13.0";
    const clear = armFault(fixture.simulator.sim, { kind: "image-missing", reference: image });
    const output = await fixture.fails("preview --diff");
    assert.match(output, /\(image-missing\)/);
    clear();
  });

  it("report the image as unknown if the Image Factory is unreachable", async () => {
    const clear = armFault(fixture.simulator.sim, { kind: "factory-unreachable" });
    const { output } = await fixture.succeeds("preview --diff");
    assert.match(output, /\(image-unknown\)/);
    clear();
  });

  it("refuse a read-only talosconfig before querying the cluster", async () => {
    const talosconfig = await fixture.simulator.sign({ roles: ["os:reader"] });
    await fixture.engine.setSecret("dev", "talosconfig", talosconfig);
    const output = await fixture.fails("preview --diff");
    assert.match(output, /os:reader[^]*\(role-too-weak\)/);
    await fixture.engine.setSecret("dev", "talosconfig", fixture.simulator.talosconfig);
  });
});
