import assert from "node:assert/strict";
import type { ClusterCopy } from "../../../../cli/rehearse/cluster-copy";
import { differenceInPlan, runScenario } from "../../../../cli/rehearse/run-scenario";
import { buildCopy } from "./build-copy";

const copy = buildCopy();

describe("differenceInPlan", () => {
  it("names the first change in which the simulator's plan differs", async () => {
    assert.equal(await differenceInPlan(copy), undefined);
    const reason = await differenceInPlan({ ...copy, plan: copy.plan.slice(1) });
    assert.match(reason ?? "", /"cp-a: 1\.12\.4 → 1\.13\.0".*"cp-b: 1\.12\.4 → 1\.13\.0"/);
  });
});

describe("runScenario", () => {
  const id = "a".repeat(64);
  const factory = "factory.corp.example";
  const schematic = { id, factory, extensions: [{ name: "own-driver", version: "v1" }] };
  const images: Readonly<Record<string, ClusterCopy["arguments"]>> = {
    "a private factory": { factory },
    "another schematic": { schematicId: "b".repeat(64) },
    "a mirror's installer": { installerImage: `mirror.corp.example/installer/${id}:v1.13.0` },
    "a custom installer": { installerImage: "registry.corp.example/talos/own:v1.13.0" },
  };
  for (const [title, given] of Object.entries(images))
    it(`upgrades a cluster with ${title}`, async () => {
      const nodes = copy.nodes.map((node) => ({ ...node, schematic }));
      const own = { ...copy, nodes, arguments: { ...copy.arguments, ...given } };
      assert.equal(await differenceInPlan(own), undefined);
      assert.equal((await runScenario(own, { seed: 0, faults: [] })).problem, undefined);
    });

  it("lets the kubelets skip a minor and change with Talos, as a live run does", async () => {
    const nodes = copy.nodes.map((node) => ({ ...node, kubernetesVersion: "1.33.4" }));
    const { problem, report } = await runScenario({ ...copy, nodes }, { seed: 0, faults: [] });
    assert.equal(problem, undefined);
    const worker = report.tracks.find(({ name }) => name === "w-b");
    assert.match(
      worker?.stretches.map(({ does }) => does).join() ?? "",
      /installs.*installs,reboots/,
    );
  });

  const kubernetesPatch = (more = {}): ClusterCopy => ({
    ...copy,
    nodes: copy.nodes.filter(({ name }) => name === "cp-a" || name === "w-b"),
    arguments: { talosVersion: "1.12.4", kubernetesVersion: "1.35.4", ...more },
    plan: ["Kubernetes: 1.35.1 → 1.35.4"],
  });

  for (const [rollbackOnFailure, code] of [
    [false, "KUBERNETES_NOT_UPGRADED"],
    [true, "ROLLED_BACK"],
  ] as const)
    it(`ends with ${code} if a new kubelet is not Ready`, async () => {
      const faults = [{ kind: "kubelet-not-ready", node: "w-b" }] as const;
      const result = await runScenario(kubernetesPatch({ rollbackOnFailure }), { seed: 0, faults });
      assert.equal(result.problem?.code, code);
    });

  it("names nodes instead of their simulated addresses in its advice", async () => {
    const faults = [{ kind: "node-stays-down", node: "w-b" }] as const;
    const { problem } = await runScenario(copy, { seed: 0, faults });
    assert.match(JSON.stringify(problem), /-n w-b/);
    assert.doesNotMatch(JSON.stringify(problem), /10\.5\.0\./);
  });

  it("counts the restart of the only API server as downtime, but not the observation of kubelets", async () => {
    const { apiDowntimeMs } = await runScenario(kubernetesPatch(), { seed: 0, faults: [] });
    assert.ok(apiDowntimeMs > 0 && apiDowntimeMs < 30_000, `${apiDowntimeMs} ms`);
  });
});
