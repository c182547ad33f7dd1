import assert from "node:assert/strict";
import {
  checkedDefect,
  checkedFault,
  parseDefect,
  parseSimulatorArguments,
} from "../../../../simulator/control/simulator-arguments";
import { defectKinds } from "../../../../simulator/cluster/defects/inject-defect";
import { simulatedError } from "../cluster/fixtures/small-cluster";

describe("parseSimulatorArguments", () => {
  it("defaults to three control-plane nodes and two workers", () => {
    const { simulator, json } = parseSimulatorArguments([]);
    assert.deepEqual(simulator.sim, { controlPlanes: 3, workers: 2 });
    assert.equal(simulator.directory, undefined);
    assert.equal(json, false);
  });

  it("parses every flag", () => {
    const { simulator, json } = parseSimulatorArguments([
      ...["--nodes", "1+0", "--talos", "v1.13.0", "--kubernetes", "1.35.1"],
      ...["--factor", "0.05", "--seed", "7", "--directory", "somewhere", "--json"],
      ...["--latency", "20"],
    ]);
    const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
    assert.deepEqual(simulator, {
      sim: { controlPlanes: 1, workers: 0, ...versions, seed: 7 },
      factor: 0.05,
      latencyMs: 20,
      directory: "somewhere",
    });
    assert.equal(json, true);
  });

  it("separates access defects from cluster defects", () => {
    const { simulator, defects } = parseSimulatorArguments([
      ...["--defect", "reader-only", "--defect", "bare-pod,node=demo-worker-1"],
      ...["--defect", "certificate-expires-soon,inMs=1000"],
    ]);
    assert.deepEqual(simulator.sim?.clientAccess, { roles: ["os:reader"], validForMs: 1000 });
    assert.deepEqual(defects, [{ kind: "bare-pod", node: "demo-worker-1" }]);
  });

  it("names the invalid argument", () => {
    assert.throws(() => parseSimulatorArguments(["--nodes", "two"]), /--nodes two/);
    assert.throws(() => parseSimulatorArguments(["--nodes", "0+1"]), /--nodes 0\+1/);
    assert.throws(() => parseSimulatorArguments(["--talos", "1.13"]), /--talos 1\.13/);
    assert.throws(() => parseSimulatorArguments(["--factor", "0"]), /--factor 0/);
    assert.throws(() => parseSimulatorArguments(["--latency", "soon"]), /--latency soon/);
    assert.throws(() => parseSimulatorArguments(["--frobnicate"]), /frobnicate/);
    assert.throws(() => parseSimulatorArguments(["--defect", "moth"]), /valid kinds are/);
  });
});

describe("checkedDefect", () => {
  it("accepts every known kind", () => {
    for (const kind of defectKinds) assert.deepEqual(checkedDefect({ kind }), { kind });
  });

  it("lists the valid kinds for an unknown one", () => {
    for (const value of [{ kind: "toString" }, {}, null, "bare-pod", 7])
      assert.throws(() => checkedDefect(value), simulatedError("invalid-argument", /bare-pod, /));
  });
});

describe("checkedFault", () => {
  it("accepts every known kind and lists them for an unknown one", () => {
    const fault = { kind: "kubernetes-api-away" };
    assert.equal(checkedFault(fault), fault);
    for (const wrong of [{ kind: "moth" }, {}, null, "etcd-alarm"])
      assert.throws(
        () => checkedFault(wrong),
        simulatedError("invalid-argument", /kubernetes-api-away/),
      );
  });
});

describe("parseDefect", () => {
  it("parses the kind and fields", () => {
    assert.deepEqual(parseDefect("no-room-elsewhere"), { kind: "no-room-elsewhere" });
    assert.deepEqual(parseDefect("clock-skew,node=demo-worker-1,skewMs=-90000"), {
      kind: "clock-skew",
      node: "demo-worker-1",
      skewMs: -90_000,
    });
    const missing = "missing-extension,extension=siderolabs/iscsi-tools,talosVersion=1.13.0";
    assert.deepEqual(parseDefect(missing), {
      kind: "missing-extension",
      extension: "siderolabs/iscsi-tools",
      talosVersion: "1.13.0",
    });
    assert.deepEqual(parseDefect("certificate-expires-soon,inMs=1000"), {
      kind: "certificate-expires-soon",
      inMs: 1000,
    });
  });

  it("names the invalid part", () => {
    assert.throws(() => parseDefect("bare-pod,node"), /"node" is not <field>=<value>/);
    assert.throws(() => parseDefect("moth,node=a"), /unknown defect kind/);
  });
});
