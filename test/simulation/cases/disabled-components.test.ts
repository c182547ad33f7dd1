import assert from "node:assert/strict";
import { watchInvariants } from "../../../simulator/invariants";
import {
  disableComponent,
  disableKubeProxy,
} from "../../../simulator/cluster/add-ons/disabled-components";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { controlPlanesOf } from "../../../simulator/cluster/nodes";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { applyConfiguration } from "../../../simulator/cluster/operations/apply-configuration";
import { changeAtOnce } from "../../../simulator/cluster/reconcile";
import type { World } from "../../../simulator/cluster/types";
import { caseCluster, type CaseCluster } from "./case-cluster";

/** Writes a variant of an object in kube-system. */
function edit(
  world: World,
  kind: string,
  name: string,
  write: (live: KubernetesObject) => unknown,
): void {
  const live = world.kubernetes.get(kind, "kube-system", name);
  assert.ok(live);
  changeAtOnce(world, () => void write(live));
}

function addOwnKubeProxy(world: World): void {
  edit(world, "DaemonSet", "kube-proxy", ({ apiVersion, kind, spec }) => {
    const own = JSON.stringify(spec).replace("v1.34.1", "v1.31.4").replaceAll('"node"', '"own"');
    const metadata = { name: "kube-proxy-arm", namespace: "kube-system" };
    world.kubernetes.create({ apiVersion, kind, metadata, spec: JSON.parse(own) as object });
  });
}

async function assertCompletes({ world, up, preview }: CaseCluster): Promise<void> {
  const invariants = watchInvariants(world);
  assert.deepEqual(await up(), { kind: "done", touched: true });
  assert.deepEqual(invariants.finish(), []);
  assert.equal(await preview(), "");
}

const clusters: Readonly<Record<string, (world: World) => void>> = {
  "kube-proxy disabled": (world) => {
    disableKubeProxy(world);
  },
  "a leftover kube-proxy": (world) => {
    disableKubeProxy(world, { leftover: true });
  },
  "a leftover kube-proxy three minors behind": (world) => {
    disableKubeProxy(world, { leftover: "1.31.4" });
  },
  "a second kube-proxy that the user deployed": addOwnKubeProxy,
  "CoreDNS disabled": (world) => {
    disableComponent(world, "coredns");
  },
  "CoreDNS managed by the user": (world) => {
    disableComponent(world, "coredns", { leftover: true });
  },
  "a leftover CoreDNS scaled to zero": (world) => {
    disableComponent(world, "coredns", { leftover: true });
    edit(world, "Deployment", "coredns", (live) =>
      world.kubernetes.update({ ...live, spec: { ...(live.spec as object), replicas: 0 } }),
    );
  },
  "CNI none": (world) => {
    disableComponent(world, "flannel");
  },
};

describe("a cluster with components that Talos does not manage", () => {
  for (const [title, prepare] of Object.entries(clusters)) {
    it(`is upgraded with ${title}`, async () => {
      const cluster = caseCluster();
      prepare(cluster.world);
      cluster.clock.advance(60_000);
      await assertCompletes(cluster);
    });
  }

  it("gets a warning that names the leftover kube-proxy and how to delete it", async () => {
    const { world, preview, lines } = caseCluster();
    disableKubeProxy(world, { leftover: "1.31.4" });
    assert.match(await preview(), /1\.34\.1 → 1\.35\.1/);
    assert.match(lines.join("\n"), /1\.31\.4.*kubectl delete daemonset kube-proxy -n kube-system/);
  });

  for (const component of ["kube-scheduler", "kube-controller-manager"] as const) {
    const withoutStaticPod = (): CaseCluster => {
      const cluster = caseCluster();
      disableComponent(cluster.world, component, {
        nodes: controlPlanesOf(cluster.world).slice(1, 2),
      });
      return cluster;
    };

    it(`gets a new Talos with ${component} disabled`, async () => {
      assert.deepEqual(await withoutStaticPod().up({ upgradeType: "os" }), {
        kind: "done",
        touched: true,
      });
    });

    it(`gets a new Kubernetes once the printed patch has enabled ${component}`, async () => {
      const cluster = withoutStaticPod();
      const refusal = await cluster.preview();
      assert.match(refusal, /\(static-pod-disabled\)$/);
      const [, address, patch = ""] =
        /patch machineconfig -n (\S+) -p '([^']+)'/.exec(refusal) ?? [];
      const node = controlPlanesOf(cluster.world).find((each) => each.address === address);
      assert.ok(node);
      const { machine } = JSON.parse(patch) as { machine: { controlPlane: object } };
      const patched = { ...node };
      setConfigurationValue(patched, ["machine", "controlPlane"], machine.controlPlane);
      applyConfiguration(cluster.world, node, {
        yaml: patched.machineConfig,
        mode: "no-reboot",
        dryRun: false,
      });
      await assertCompletes(cluster);
    });
  }
});
