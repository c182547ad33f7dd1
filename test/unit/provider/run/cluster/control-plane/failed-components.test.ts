import assert from "node:assert/strict";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { kubernetesRegression } from "../../../../../../provider/run/analysis/blame/blame-patches";
import {
  hasExited,
  requireSteadyComponents,
} from "../../../../../../provider/run/cluster/control-plane/failed-components";
import { simulate } from "../../../../../simulation/simulate";
import { buildHop } from "../../../state/build-record";

describe("a component that exits", () => {
  for (const [state, lastEvent, expected] of [
    ["Waiting", "Error running Containerd(kubelet), going to restart forever: exit code 1", true],
    ["Failed", "Service failed", true],
    ["Failed", "Failed to run pre stage: failed to pull image", false],
    ["Preparing", "Running pre state", false],
    ["Waiting", "Waiting for time sync", false],
  ] as const)
    it(`is ${expected ? "" : "not "}recognized in ${state}: ${lastEvent}`, () => {
      assert.equal(hasExited({ state, lastEvent }), expected);
    });
});

describe("requireSteadyComponents", () => {
  const minuteMs = 60_000;
  for (const [watchMinutes, exitsAfterMinutes, code] of [
    [0, 1, "CHECKS_FAILED"],
    [0, 3, undefined],
    [8, 4, "CHECKS_FAILED"],
    [8, 9, undefined],
  ] as const)
    it(`${code ? "fails" : "passes"} a kubelet that exits after ${exitsAfterMinutes} min, if a second try lasts ${watchMinutes}`, async () => {
      const simulation = simulate();
      const run = await simulation.start().begin();
      const { name } = run.snapshot.nodes.find(({ role }) => role === "worker") ?? assert.fail();
      const verified = { at: 0, bootId: "", systemUuid: "", unhealthy: [] };
      const nodes = [{ node: name, isControlPlane: false, from: "1.13.0", image: "i", verified }];
      run.hopRecord.replace(buildHop({ nodes, secondTry: { watchMs: watchMinutes * minuteMs } }));
      run.regressions.conclude(kubernetesRegression("kubelet", name, [name]), { isTestable: true });
      const { clock, talos } = run.ports;
      const exitsAt = clock.now() + exitsAfterMinutes * minuteMs;
      const services = async (address: string) =>
        (await talos.services(address)).map((service) =>
          clock.now() < exitsAt ? service : { ...service, state: "Failed" },
        );
      const ports = { ...run.ports, talos: { ...talos, services } };
      const result = requireSteadyComponents({ ...run, ports }, [name]).catch(
        (error: UpgradeError) => error.code,
      );
      assert.equal(await simulation.settle(result), code);
    });
});
