import assert from "node:assert/strict";
import { entryKinds, type EntryName } from "../../../provider/errors/allow-entries";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { deployment, injectObjects } from "../../../simulator/cluster/defects/workload-defects";
import { pastedSettings } from "../../support/paste";
import { withPrintedEntry, withSettings } from "../runner/config-commands";
import { type Obstacle, obstacles } from "./allow-obstacles";
import { existingStack, versions, worker } from "./existing-stack";
import { pdbObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { printPullRequest } from "./commands";

const base = {
  allow: ["control-plane-downtime"],
  timeouts: { verifySeconds: 180, recoverySeconds: 180 },
};

/** Its jobs start an hour apart. */
async function openStack({ cluster }: Pick<Obstacle, "cluster"> = {}) {
  const options = { controlPlanes: 1, workers: 2, ...versions, ...cluster };
  const running = {
    talosVersion: options.talosVersion,
    kubernetesVersion: options.kubernetesVersion,
  };
  const stack = await existingStack(options, running);
  const up = async (request: Properties) => {
    await stack.wait(3_600_000);
    stack.lines.length = 0;
    return stack.up({ ...running, ...base, ...request });
  };
  return {
    ...stack,
    up,
    plan: (request: Properties) => stack.plan({ ...running, ...base, ...request }),
  };
}

/** Runs into the obstacle, and pastes the command that has its kind of entry. */
async function pasteEntry(name: string, obstacle: Obstacle) {
  const stack = await openStack(obstacle);
  const upgrade = { ...base, ...obstacle.upgrades[0] };
  const undo = await obstacle.arrange?.(stack, upgrade);
  const { code, text } = await stack.up(upgrade);
  assert.equal(code, obstacle.code, text);
  assert.equal(text.includes(`"${name}`), obstacle.isWithheld === undefined, text);
  const { allow } = obstacle.isWithheld
    ? { allow: [...upgrade.allow, obstacle.entry] }
    : (withPrintedEntry(upgrade, text, `"${name}`) as { allow: string[] });
  const [entry = "", ...others] = allow.filter((each) => !upgrade.allow.includes(each));
  assert.deepEqual([entry.replace(/(?<=:)[\da-f]{8}/, ""), others], [obstacle.entry, []]);
  assert.equal(allow.length, upgrade.allow.length + 1);
  return { stack, request: { ...upgrade, allow }, entry, undo };
}

describe("the entry of allow that we print", () => {
  for (const [name, obstacle] of Object.entries(obstacles)) {
    if (obstacle === undefined) continue;
    const isLasting = ["cluster", "workload"].includes(entryKinds[name as EntryName].lifetime);

    it(`${name}: passes its obstacle, ${isLasting ? "also" : "but not"} in the next upgrade`, async () => {
      const { stack, request, entry, undo } = await pasteEntry(name, obstacle);
      if (obstacle.isOfPreview) {
        assert.doesNotMatch((await stack.plan(request)).join(), RegExp(`\\(${obstacle.code}\\)`));
      } else {
        const { code, text } = await stack.up(request);
        assert.equal(code, "done", text);
        const result = stack.lines.filter((line) => /^(?:Done|Allowed)/.test(line)).join("\n");
        const named = { overrule: "pod-network", "cluster-changed": name }[name] ?? `"${entry}"`;
        assert.ok(result.includes(named), result);
      }
      undo?.();

      const next = { ...obstacle.upgrades[1], allow: request.allow };
      await obstacle.arrange?.(stack, next);
      const { code, text } = await stack.up(next);
      // Without the entry, a path needs no skip unless the cluster is stranded again.
      if (name === "skip-talos-minor")
        assert.doesNotMatch(stack.lines.join(), /hazard skip|Allowed by "skip/);
      else assert.equal(code, isLasting ? "done" : obstacle.code, text);
    });

    if (obstacle.second !== undefined)
      it(`${name}: does not pass a second obstacle of its kind`, async () => {
        const { stack, request } = await pasteEntry(name, obstacle);
        obstacle.second?.(stack);
        for (const job of ["first", "next"])
          assert.notEqual((await stack.up(request)).text, "", `The ${job} job has succeeded.`);
      });
  }
});

describe("the commands for allow on one screen", () => {
  const upgrade = { talosVersion: "1.13.4" };

  async function openBlockedStack() {
    const stack = await openStack();
    for (const node of [worker, "demo-worker-2"])
      injectDefect(stack.sim, { kind: "budget-without-disruptions", node });
    injectDefect(stack.sim, { kind: "two-budgets", node: worker });
    injectDefect(stack.sim, { kind: "managed-elsewhere", by: "omni" });
    return stack;
  }

  it("keep each other's entries", async () => {
    const stack = await openBlockedStack();
    const { text } = await stack.up(upgrade);
    const request = withSettings(upgrade, [["allow", pastedSettings(text).get("allow") ?? ""]]);
    assert.equal((await stack.up(request)).code, "done");
  });

  it("do so in a pull request too", async () => {
    const stack = await openBlockedStack();
    const comment = await printPullRequest(stack, { ...upgrade, allow: base.allow });
    const [, last = ""] = [...comment.matchAll(/config set allow '([^']*)'/g)].at(-1) ?? [];
    assert.equal((await stack.up(withSettings(upgrade, [["allow", last]]))).code, "done");
  });
});

describe("force-drain for one PDB", () => {
  const entry = `force-drain:default/guarded-${worker}@1.13.4`;
  const request = { talosVersion: "1.13.4", allow: [...base.allow, entry] };

  it("deletes no pod of a PDB that closes during the drain", async () => {
    const stack = await openStack();
    const { sim } = stack;
    injectDefect(sim, { kind: "budget-without-disruptions", node: worker });
    const other = deployment({
      name: "other",
      pod: { nodeSelector: { "kubernetes.io/hostname": worker } },
    });
    injectObjects(sim, [other]);
    const budget = { minAvailable: 1, selector: { matchLabels: { app: "other" } } };
    const pdb = pdbObject({ namespace: "default", name: "other" }, budget);
    stack.at("cordon", 2, () => void injectObjects(sim, [pdb]));
    const { code, text } = await stack.up(request);
    assert.match(String(code), /^DRAIN_(?:BLOCKED|HAS_NO_PLACE)$/, text);
    assert.match(text, /force-drain:default\/other@1\.13\.4/);
    assert.doesNotMatch(stack.lines.join("\n"), /deleting pod default\/other/);
    assert.equal(stack.node(worker).running.talosVersion, versions.talosVersion);
  });

  it("also covers the way back", async () => {
    const stack = await openStack();
    injectDefect(stack.sim, { kind: "budget-without-disruptions", node: worker });
    assert.equal((await stack.up(request)).code, "done");
    const allow = [...request.allow, "downgrade-from:1.13.4"];
    assert.equal((await stack.up({ ...versions, allow })).code, "done");
  });
});
