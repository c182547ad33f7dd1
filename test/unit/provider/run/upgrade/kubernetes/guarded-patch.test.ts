import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import type { Talosctl } from "../../../../../../provider/ports";
import { guardedPatch } from "../../../../../../provider/run/upgrade/kubernetes/guarded-patch";
import { withDocuments } from "../../../../../../simulator/cluster/defects/configuration-defects";
import { withField } from "../../../../../../simulator/cluster/machine-configuration/layout";
import { applyConfiguration } from "../../../../../../simulator/cluster/operations/apply-configuration";
import { patchText } from "../../../../../../simulator/in-process/talosctl/patch";
import { assertRuns } from "../../../../../simulation/assertions";
import { simulate } from "../../../../../simulation/simulate";
import { simulatedStack } from "../../../../../simulation/simulated-stack";

type Rewrite = (text: string) => string;

const secret = "value-of-the-owner";
const volume = "apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\n";
const unchanged: Rewrite = (text) => text;
const dropDocuments: Rewrite = (text) => text.replace(/^---\n[^]*/m, "");
const setLabel: Rewrite = (text) => withField(text, ["machine", "nodeLabels", "a"], secret);

interface Given {
  /** What the client does to a node's configuration besides the patch, and to a local copy. */
  readonly client?: Rewrite;
  readonly offline?: Rewrite;
  readonly otherWriter?: Rewrite;
  readonly exitCode?: number;
  readonly ignoresRestore?: true;
}

async function patchOnce(given: Given) {
  const { client = unchanged, offline = unchanged, otherWriter, exitCode = 0 } = given;
  const { sim, start, settle } = simulate({ sim: { controlPlanes: 1, workers: 0, workloads: [] } });
  const [node = assert.fail()] = sim.nodes.values();
  const original = withDocuments(node.machineConfig, [volume]);
  const write = (yaml: string) =>
    applyConfiguration(sim, node, { yaml, mode: "no-reboot", dryRun: false });
  write(original);
  const run = await start().begin();
  const options = { deadlineMs: 60_000 };
  const success = await settle(
    run.ports.talosctl.applyConfiguration(node.address, original, options),
  );
  const talosctl: Talosctl = {
    ...run.ports.talosctl,
    ...(given.ignoresRestore && { applyConfiguration: () => Promise.resolve(success) }),
    patchOffline: (_node, { text, patch }) => Promise.resolve(offline(patchText(text, patch))),
    patchConfiguration: (_node, patch) => {
      if (otherWriter) write(otherWriter(node.machineConfig));
      write(client(patchText(node.machineConfig, patch)));
      return Promise.resolve({ ...success, exitCode });
    },
  };
  const [known = assert.fail()] = run.snapshot.nodes;
  const images = { kubelet: `example.org/kubelet:v${known.kubeletVersion}` };
  const patching = guardedPatch(
    { ...run, ports: { ...run.ports, talosctl } },
    known,
    images,
    options,
  );
  const outcome = await settle(patching).then(
    () => "patched",
    (error: unknown) => {
      assert.ok(error instanceof UpgradeError && !error.message.includes(secret));
      return error.values["outcome"];
    },
  );
  return { outcome, isOriginal: node.machineConfig === original };
}

describe("guardedPatch", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, Given, string])[] = [
    ["only the image changes", {}, "patched"],
    ["the client encodes a local copy in the same way", { client: setLabel, offline: setLabel }, "patched"],
    ["the client drops a document", { client: dropDocuments }, "restored"],
    ["it does so and fails", { client: dropDocuments, exitCode: 1 }, "restored"],
    ["the client changes a field", { client: setLabel }, "restored"],
    ["the restore has no effect", { client: dropDocuments, ignoresRestore: true }, "not-restored"],
    ["another writer changes a field", { otherWriter: setLabel }, "patched"],
    ["another writer removes a document", { otherWriter: dropDocuments }, "concurrent"],
    ["both change something", { client: dropDocuments, otherWriter: setLabel }, "concurrent"],
  ];
  for (const [title, given, outcome] of rows)
    it(`${title}: ${outcome}`, async () => {
      assert.deepEqual(await patchOnce(given), { outcome, isOriginal: outcome === "restored" });
    });

  for (const rollbackOnFailure of [false, true])
    it(`stops an upgrade at the first damaged node, and the next job damages none (rollbackOnFailure: ${rollbackOnFailure})`, async () => {
      const cluster = { talosVersion: "1.11.5", kubernetesVersion: "1.34.2" };
      const { sim, job } = simulatedStack(
        { ...cluster, workers: 1, workloads: [] },
        { talosctlVersion: "1.12.4" },
      );
      const nodes = [...sim.nodes.values()];
      for (const node of nodes) node.machineConfig = withDocuments(node.machineConfig, [volume]);
      const configurations = () => nodes.map(({ machineConfig }) => machineConfig);
      const before = configurations();
      const target = { ...cluster, kubernetesVersion: "1.34.3" };
      assert.equal((await job({ ...target, rollbackOnFailure })).code, "CONFIGURATION_DAMAGED");
      assert.deepEqual(configurations(), before);
      assert.equal(sim.log.filter(({ action }) => action === "apply-configuration").length, 2);

      const { code, text } = await job({ ...target, rollbackOnFailure });
      assert.equal(code, "done", text);
      assertRuns(sim, target);
      assert.ok(configurations().every((each) => each.includes("UserVolumeConfig")));
    });
});
