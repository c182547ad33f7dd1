import assert from "node:assert/strict";
import { hazardsOf, parseScenario, workloadsOf } from "../../../../scripts/demo/scenario";

describe("parseScenario", () => {
  it("says why a story cannot be told", () => {
    assert.throws(
      () => parseScenario(["--to", "1.11.6/1.34.1"]),
      /^Error: --from 1\.12\.0\/1\.34\.1 --to 1\.11\.6\/1\.34\.1 --nodes 3\+2: .*older/s,
    );
  });

  it("tells of three control-plane nodes and two workers by default", () => {
    assert.deepEqual(parseScenario([]), {
      name: "upgrade",
      controlPlanes: 3,
      workers: 2,
      from: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
      to: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
      proof: "read",
      keep: false,
    });
  });

  it("takes another story", () => {
    const argv =
      "--story storage --from v1.13.0/1.34.1 --to 1.13.9/v1.35.1 --nodes 1 --proof restore --keep";
    assert.deepEqual(parseScenario(argv.split(" ")), {
      name: "storage",
      controlPlanes: 1,
      workers: 0,
      from: { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" },
      to: { talosVersion: "1.13.9", kubernetesVersion: "1.35.1" },
      proof: "restore",
      keep: true,
    });
  });

  for (const argv of [
    ["--from", "1.12/1.34.1"],
    ["--to", "1.13.0"],
    ["--to", "1.13.0/1.35.1/2"],
    ["--nodes", "0+2"],
    ["--nodes", "three"],
    ["--nods", "3"],
    ["--story", "none"],
    ["--proof", "hope"],
    // Unknown to the sandbox, too far apart, a downgrade, and a pair that no Talos supports.
    ["--to", "1.13.77/1.35.1"],
    ["--from", "1.9.5/1.36.0"],
    ["--to", "1.12.0/1.33.1"],
    ["--to", "1.12.0/1.36.1"],
    ["--nodes", "2+1"],
  ]) {
    it(`names what is wrong with ${argv.join(" ")}`, () => {
      assert.throws(
        () => parseScenario(argv),
        (error: Error) => error.message.includes(argv[0] ?? ""),
      );
    });
  }
});

describe("workloadsOf", () => {
  const workloads = (nodes: string) => workloadsOf(parseScenario(["--nodes", nodes]));

  it("leaves one pod to spare, so that every worker can be drained", () => {
    assert.deepEqual(workloads("3+4"), [
      { namespace: "default", name: "web", replicas: 5, minAvailable: 4 },
    ]);
  });

  it("has none where evicted pods could go nowhere", () => {
    assert.deepEqual(workloads("1+1"), []);
    assert.deepEqual(workloads("3"), []);
  });
});

describe("hazardsOf", () => {
  const farAway = "--from 1.9.5/1.30.4 --to 1.13.0/1.36.1";
  for (const [commandLine, hazards] of [
    // Without a spare member the control plane goes down.
    ["--nodes 1+2", ["control-plane-downtime"]],
    ["--nodes 2 --from 1.13.0/1.34.1 --to 1.13.9/1.34.1", ["control-plane-downtime"]],
    [`--nodes 1+1 ${farAway}`, ["control-plane-downtime", "etcd-minor-crossing"]],
    ["--nodes 3+2", []],
    [farAway, []],
    // Kubernetes alone takes no node down. It is also all that Talos before 1.13 can upgrade with two members.
    ["--nodes 1 --to 1.12.0/1.35.1", []],
    ["--nodes 2 --to 1.12.0/1.35.1", []],
  ] as const) {
    it(`allows ${hazards.join(" and ") || "nothing"} for ${commandLine}`, () => {
      assert.deepEqual(hazardsOf(parseScenario(commandLine.split(" "))), hazards);
    });
  }
});
