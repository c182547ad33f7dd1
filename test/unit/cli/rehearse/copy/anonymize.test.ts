import assert from "node:assert/strict";
import fc from "fast-check";
import { anonymized } from "../../../../../cli/rehearse/copy/anonymize";
import { describeGaps } from "../../../../../cli/rehearse/copy/not-simulated";
import { type ClusterCopy, parseSavedCluster } from "../../../../../cli/rehearse/copy/schema";
import { differenceInPlan } from "../../../../../cli/rehearse/run-scenario";
import { saveReleases } from "../../../../../cli/rehearse/saved-releases";
import { builtInMatrix } from "../../../../../provider/releases/matrix";
import { buildCopy } from "../build-copy";

/** Every text that the user chooses has a word of `name` in it. */
function copyWith(name: () => string, id: string): ClusterCopy {
  const [node, namespace, pdb, label, value] = [name(), name(), name(), name(), name()];
  const version = `1.12.4-${name()}`;
  const { talos, kubernetes } = saveReleases(builtInMatrix);
  const unknown = { [name()]: name() };
  return {
    ...unknown,
    version: 2,
    cluster: name(),
    arguments: {
      talosVersion: "1.13.0",
      kubernetesVersion: "1.35.1",
      ...(id < "8"
        ? { factory: `${name()}.example`, schematicId: id }
        : { installerImage: `${name()}.example/${name()}/${id}:v1.13.0` }),
      nodes: [node, name()],
      workers: { groups: [`${label}=${value}`, `${name()} in (${name()})`] },
      drain: { leave: `${name()}=${name()}` },
      allow: [`retry-fallback:${node}`, `retry-fallback:${name()}`],
      hooks: { afterRun: [{ command: [name()] }] },
      context: name(),
    },
    nodes: [
      {
        ...unknown,
        ...{ name: node, role: "controlplane", platform: name(), bootloader: "grub" },
        ...{ talosVersion: version, kubernetesVersion: version, unschedulable: false },
        schematic: { id, factory: name(), extensions: [{ name: name(), version: name() }] },
        labels: { [label]: value, [name()]: name() },
      },
    ],
    workloads: [
      {
        ...unknown,
        ...{
          kind: "StatefulSet",
          namespace,
          name: name(),
          replicas: 1,
          node,
          allowedNodes: [name()],
        },
        pods: [{ ...unknown, node: name(), volumeNodes: [name()], pdbs: [pdb, name()] }],
      },
      { kind: "Deployment", namespace: "kube-system", name: name(), replicas: 1 },
    ],
    pdbs: [{ ...unknown, namespace, name: pdb, allowedDisruptions: 1 }],
    notSimulated: [...describeGaps({ rollout: [name()], storage: [name()] }), name()],
    releases: {
      talos: talos.map((entry) => ({ ...entry, latest: version })),
      kubernetes: kubernetes.map((entry) => ({ ...entry, latest: version })),
      badReleases: [{ from: "*", to: version, cluster: "any", effect: "forbid" }],
    },
    plan: [`${node}: ${version} → 1.13.0-${name()}`, name(), `${name()}: ${name()} → ${name()}`],
    durations: { boot: 1, [name()]: 1 },
  };
}

describe("anonymized", () => {
  it("keeps no text that the user chose, and can be read again", () => {
    const words = fc.array(fc.stringMatching(/^[a-z]{10,16}$/), { minLength: 1, maxLength: 60 });
    const property = fc.property(words, fc.stringMatching(/^[1-9a-f]{64}$/), (names, id) => {
      let next = 0;
      const name = (): string => `q${names[next++ % names.length] ?? ""}`;
      const text = JSON.stringify(anonymized(copyWith(name, id)));
      for (const secret of [...names.map((each) => `q${each}`), id])
        assert.ok(!text.includes(secret), text);
      assert.equal(parseSavedCluster(text).kind, "copy");
    });
    fc.assert(property, { numRuns: 50 });
  });

  it("keeps what was not simulated, without the names", () => {
    const notSimulated = describeGaps({ rollout: ["shop/checkout"] });
    const [sentence = ""] = anonymized({ ...buildCopy(), notSimulated }).notSimulated ?? [];
    assert.equal(`${sentence.slice(0, -1)}: shop/checkout.`, notSimulated[0]);
  });

  it("keeps the order of ten or more nodes", async () => {
    const copy = buildCopy();
    const worker = copy.nodes.at(-1) ?? assert.fail();
    const nodes = [
      ...copy.nodes,
      ...["c", "d", "e", "f", "g", "h"].map((id) => ({ ...worker, name: `w-${id}` })),
    ];
    const plan = nodes.map(({ name }) => `${name}: 1.12.4 → 1.13.0`);
    assert.equal(await differenceInPlan(anonymized({ ...copy, nodes, plan })), undefined);
  });
});
