import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import * as semver from "semver";
import { parse } from "yaml";
import type { Fields } from "../../../../provider/model/fields";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { parseTalosconfig } from "../../../../provider/adapters/talos/talosconfig";
import {
  type OpenTalosInspection,
  talosInspection,
} from "../../../../provider/adapters/talos/talos-api";
import type { Defect } from "../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { nodeAt, titleOf, useWireCluster, type WireCluster, type WirePair } from "../wire-cluster";

/** The real talosctl must see what our inspections see, and fail at the same defects. */
export function inspectionsSuite(pair: WirePair): void {
  describe(`${titleOf(pair)} inspects`, () => {
    const cluster = useWireCluster(pair, { sim: { controlPlanes: 1, workers: 1 }, factor: 0.01 });
    let opened: OpenTalosInspection | undefined;
    const inspection = () => (opened ??= openInspection(cluster().simulator.talosconfig));

    after(() => opened?.close());

    resources(cluster, inspection);
    defects(pair, cluster);
  });
}

function openInspection(text: string): OpenTalosInspection {
  const parsed = parseTalosconfig(text, { now: Date.now() });
  assert.equal(parsed.kind, "access");
  return talosInspection(parsed.access, { clock: systemClock });
}

function resources(cluster: () => WireCluster, inspection: () => OpenTalosInspection): void {
  it("get discoveredvolumes, the same partitions as the adapter", async () => {
    const { address } = nodeAt(cluster().workers, 0);
    interface Volume {
      readonly size: number;
      readonly partition_label?: string;
    }
    const printed = await cluster().get<Volume>("discoveredvolumes", address);
    assert.ok(printed.every(({ metadata }) => metadata.namespace === "runtime"));
    assert.deepEqual(
      printed
        .filter(({ spec }) => spec.partition_label !== undefined)
        .map(({ spec }) => ({ label: spec.partition_label, sizeBytes: spec.size })),
      await inspection().volumes(address),
    );
    const { stdout } = await cluster().succeeds(`get discoveredvolumes -n ${address}`);
    assert.match(stdout, /TYPE +SIZE +DISCOVERED +LABEL +PARTITIONLABEL/);
    assert.match(stdout, /vda1 .*partition +\S+ \wB +vfat +EFI/);
  });

  it("get manifests, the same objects as the adapter except for Secret data", async () => {
    const { address } = nodeAt(cluster().controlPlanes, 0);
    const printed = await cluster().get<readonly Fields[]>("manifests", address);
    const objects = (await inspection().manifests()).map(({ object }) => object);
    assert.deepEqual(
      printed.flatMap(({ spec }) => spec).map(({ stringData: _secrets, ...rest }) => rest),
      objects,
    );
    assert.ok(objects.length >= 3);
  });
}

function defects(pair: WirePair, cluster: () => WireCluster): void {
  const withDefect = async (defect: Defect, test: () => Promise<void>): Promise<void> => {
    const clear = injectDefect(cluster().simulator.sim, defect);
    try {
      await test();
    } finally {
      clear();
    }
  };
  /** Writes the node's configuration into a file, and returns the arguments that validate it. */
  const configurationOf = async (address: string): Promise<readonly string[]> => {
    const [printed] = await cluster().get<string>("machineconfig v1alpha1", address);
    const path = join(cluster().scratch, "machine-configuration.yaml");
    await writeFile(path, String(printed?.spec), { mode: 0o600 });
    return ["--config", path, "--mode", "metal"];
  };

  it("validates the machine configuration of a healthy node, and rejects unknown fields and documents", async () => {
    const { name, address } = nodeAt(cluster().workers, 0);
    await cluster().succeeds("validate", ...(await configurationOf(address)));
    for (const part of ["field", "document"] as const) {
      await withDefect({ kind: "rejected-configuration", node: name, part }, async () => {
        const stderr = await cluster().fails("validate", ...(await configurationOf(address)));
        assert.match(stderr, part === "field" ? /retiredFeature/ : /RetiredConfig/);
      });
    }
  });

  it("validates the documents of Omni", async () => {
    await withDefect({ kind: "managed-elsewhere", by: "omni" }, async () => {
      const { address } = nodeAt(cluster().workers, 0);
      await cluster().succeeds("validate", ...(await configurationOf(address)));
    });
  });

  const removed = removedBefore(pair.kubernetes.to);
  if (removed !== undefined) {
    it(`refuses upgrade-k8s while there is a resource that is gone in ${pair.kubernetes.to}`, async function () {
      await withDefect(removed, async () => {
        const { address } = nodeAt(cluster().controlPlanes, 0);
        const { exitCode, stdout, stderr } = await cluster().talosctl(
          ...["upgrade-k8s", "--to", pair.kubernetes.to, "--dry-run", "-n", address],
        );
        assert.equal(exitCode, 1, stdout);
        assert.match(stdout + stderr, new RegExp(removed.resource));
      });
    });
  }

  if (semver.gte(pair.client, "1.13.0") && semver.gte(pair.talos, "1.13.0")) {
    it("would prune an inventory object that no manifest contains", async function () {
      await withDefect({ kind: "stale-inventory-object", name: "old-settings" }, async () => {
        const { address } = nodeAt(cluster().controlPlanes, 0);
        const { stdout } = await cluster().succeeds(
          `upgrade-k8s --to ${pair.kubernetes.to} --dry-run -n ${address}`,
        );
        assert.match(stdout, /Pruned ConfigMap\/kube-system\/old-settings/);
      });
    });
  }

  it("prints the configuration of a node with a custom kubelet image", async () => {
    const { name, address } = nodeAt(cluster().workers, 0);
    const repository = "registry.example.org/kubelet";
    await withDefect({ kind: "overridden-kubelet-image", node: name, repository }, async () => {
      const [printed] = await cluster().get<string>("machineconfig v1alpha1", address);
      const { machine } = parse(String(printed?.spec)) as {
        machine: { kubelet: { image: string } };
      };
      assert.equal(machine.kubelet.image, `${repository}:v${pair.kubernetes.from}`);
    });
  });
}

type RemovedResource = Extract<Defect, { readonly kind: "removed-resource-in-use" }>;

/**
 * The resources that upgrade-k8s looks for before a minor (siderolabs/go-kubernetes v0.2.36
 * kubernetes/upgrade/checks.go).
 */
function removedBefore(version: string): RemovedResource | undefined {
  if (semver.minor(version) !== 32) return undefined;
  return {
    kind: "removed-resource-in-use",
    apiVersion: "resource.k8s.io/v1alpha3",
    resource: "podschedulingcontexts",
    objectKind: "PodSchedulingContext",
    name: "left-over",
    removedIn: "1.32",
  };
}
