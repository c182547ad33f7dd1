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
import { changeAndConverge } from "../../../simulator/cluster/reconcile";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { sample } from "../../support/sample";
import { caseCluster, type CaseCluster } from "./case-cluster";

/** Writes a variant of an object in kube-system. */
function edit(
  sim: SimulatedCluster,
  kind: string,
  name: string,
  write: (live: KubernetesObject) => unknown,
): void {
  const live = sim.kubernetes.get(kind, "kube-system", name);
  assert.ok(live);
  changeAndConverge(sim, () => void write(live));
}

function addOwnKubeProxy(sim: SimulatedCluster): void {
  edit(sim, "DaemonSet", "kube-proxy", ({ apiVersion, kind, spec }) => {
    const own = JSON.stringify(spec).replace("v1.34.1", "v1.31.4").replaceAll('"node"', '"own"');
    const metadata = { name: "kube-proxy-arm", namespace: "kube-system" };
    sim.kubernetes.create({ apiVersion, kind, metadata, spec: JSON.parse(own) as object });
  });
}

async function assertCompletes({ sim, up, preview }: CaseCluster): Promise<void> {
  const invariants = watchInvariants(sim);
  assert.deepEqual(await up(), { kind: "done", touched: true });
  assert.deepEqual(invariants.finish(), []);
  assert.equal(await preview(), "");
}

const clusters: Readonly<Record<string, (sim: SimulatedCluster) => void>> = {
  "kube-proxy disabled": (sim) => {
    disableKubeProxy(sim);
  },
  "a leftover kube-proxy": (sim) => {
    disableKubeProxy(sim, { leftover: true });
  },
  "a leftover kube-proxy three minors behind": (sim) => {
    disableKubeProxy(sim, { leftover: "1.31.4" });
  },
  "a second kube-proxy that the user deployed": addOwnKubeProxy,
  "CoreDNS disabled": (sim) => {
    disableComponent(sim, "coredns");
  },
  "CoreDNS managed by the user": (sim) => {
    disableComponent(sim, "coredns", { leftover: true });
  },
  "a leftover CoreDNS scaled to zero": (sim) => {
    disableComponent(sim, "coredns", { leftover: true });
    edit(sim, "Deployment", "coredns", (live) =>
      sim.kubernetes.update({ ...live, spec: { ...(live.spec as object), replicas: 0 } }),
    );
  },
  "CNI none": (sim) => {
    disableComponent(sim, "flannel");
  },
};

describe("a cluster with components that Talos does not manage", () => {
  for (const [title, prepare] of Object.entries(clusters)) {
    it(`is upgraded with ${title}`, async () => {
      const cluster = caseCluster({ workers: 1, workloads: [] });
      prepare(cluster.sim);
      cluster.clock.advance(60_000);
      await assertCompletes(cluster);
    });
  }

  it("gets a warning that names the leftover kube-proxy and how to delete it", async () => {
    const { sim, preview, lines } = caseCluster();
    disableKubeProxy(sim, { leftover: "1.31.4" });
    assert.match(await preview(), /1\.34\.1 → 1\.35\.1/);
    assert.match(lines.join("\n"), /1\.31\.4.*kubectl delete daemonset kube-proxy -n kube-system/);
  });

  for (const component of sample(1, ["kube-scheduler", "kube-controller-manager"] as const)) {
    const withoutStaticPod = (): CaseCluster => {
      const cluster = caseCluster();
      disableComponent(cluster.sim, component, {
        nodes: controlPlanesOf(cluster.sim).slice(1, 2),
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
      const node = controlPlanesOf(cluster.sim).find((each) => each.address === address);
      assert.ok(node);
      const { machine } = JSON.parse(patch) as { machine: { controlPlane: object } };
      const patched = { ...node };
      setConfigurationValue(patched, ["machine", "controlPlane"], machine.controlPlane);
      applyConfiguration(cluster.sim, node, {
        yaml: patched.machineConfig,
        mode: "no-reboot",
        dryRun: false,
      });
      await assertCompletes(cluster);
    });
  }
});
