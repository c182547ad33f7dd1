import assert from "node:assert/strict";
import { entryKinds, missingPart } from "../../../provider/errors/allow-entries";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { commandLines, pastedSettings } from "../../support/paste";
import { withSettings } from "../runner/config-commands";
import { refresh } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";
import { versions, worker } from "./existing-stack";

const upgrade = { ...versions, talosVersion: "1.13.4" };

async function openStack() {
  const stack = simulatedStack({ ...versions, workers: 2, workloads: [] });
  await stack.job(versions);
  return stack;
}

describe("an entry of allow without its version or its object", () => {
  it("is every bare name but control-plane-downtime", () => {
    const complete = Object.keys(entryKinds).filter((name) => missingPart(name) === undefined);
    assert.deepEqual(complete, ["control-plane-downtime"]);
  });

  for (const [entry, corrected] of [
    ["force-drain", []],
    ["force-drain@1.13.4", []],
    ["generic-image@1.13.4", []],
    ["lose-data", []],
    ["unproven-backup", ["unproven-backup@1.13.4"]],
    ["overrule:coredns", ["overrule:coredns@1.13.4"]],
    ["accept-loss:link", ["accept-loss:link@1.13.4"]],
  ] as const)
    it(`${entry}: fails no idle job or refresh, and blocks an upgrade until the printed command`, async () => {
      const stack = await openStack();
      const allow = [entry];
      assert.equal((await stack.job({ ...versions, allow })).text, "");
      await stack.settle(refresh(stack.start(), stack.state));
      const { code, text } = await stack.job({ ...upgrade, allow });
      assert.equal(code, "allow-incomplete");
      const pasted = withSettings(upgrade, pastedSettings(text));
      assert.deepEqual(pasted["allow"] ?? [], corrected);
      assert.equal((await stack.job(pasted)).code, "done");
    });

  it("permits nothing, and one command corrects it and accepts all blockers", async () => {
    const stack = await openStack();
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: worker });
    injectDefect(stack.sim, { kind: "data-on-node", node: worker, volume: "emptyDir" });
    injectDefect(stack.sim, { kind: "managed-elsewhere", by: "omni" });
    const request = { ...upgrade, drain: { surge: false } };
    const { text } = await stack.job({ ...request, allow: ["force-drain"] });
    for (const code of [
      "allow-incomplete",
      "drain-blocked-by-budget",
      "local-data",
      "managed-by-omni",
    ])
      assert.ok(text.includes(`(${code})`), text);
    assert.equal(commandLines(text).filter((line) => line.includes("set allow")).length, 1, text);
    assert.equal((await stack.job(withSettings(request, pastedSettings(text)))).code, "done");
  });

  it("does not block the way back from a failed update", async () => {
    const stack = await openStack();
    const clear = armFault(stack.sim, { kind: "boot-fallback", node: worker });
    assert.equal((await stack.job(upgrade)).code, "NODE_FELL_BACK");
    clear();
    assert.equal((await stack.job({ ...versions, allow: ["downgrade"] })).code, "done");
  });
});
