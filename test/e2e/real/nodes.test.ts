import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { execSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import type { Versions } from "../accept/evaluate";
import { type Access, runKubectl, runTalosctl } from "../accept/commands";
import { pdbScenarios, pdbStatusOf } from "../../integration/contract/pdb-scenarios";
import { queryAll, requireRecorded, unknown } from "../../integration/contract/talos-responses";
import { fail, succeed } from "../../integration/engine/support/engine";
import { findTalosctl } from "../../../scripts/find-tools";
import { type CheckedUpgrades, requireSuccess, useRealNodes } from "./checked-upgrades";
import { longestMs, type RealCluster } from "./real-cluster";
import { failClosedWebhook, shop } from "./workloads";

const nextMinor = { talos: "1.13.0", kubernetes: "1.35.0" };
const nextPatches = { talos: "1.13.4", kubernetes: "1.35.1" };
const versions = ["--talos", "1.13.0,1.13.4", "--kubernetes", "1.34.0,1.35.0,1.35.1"];

describe("pulumi up on real Talos nodes", function () {
  this.timeout(longestMs);
  const real = useRealNodes("--nodes", "3+1", ...versions);
  let nodes: RealCluster;
  let upgrades: CheckedUpgrades;

  before(() => {
    ({ nodes, upgrades } = real());
  });

  /** Applies the worker's initial machine configuration with another kubelet setting. */
  const configureKubelet = async (setting: string): Promise<void> => {
    const first = await readFile(join(nodes.directory, "config", "worker-1.yaml"), "utf8");
    const file = join(nodes.directory, "config", "changed.yaml");
    await writeFile(file, first.replace("failCgroupV1: false", setting));
    await runOnWorker("apply-config", "--file", file);
  };

  const runOnWorker = (...command: readonly string[]) =>
    requireSuccess(runTalosctl(upgrades.access, ["--nodes", nodes.workers.join(), ...command]));

  const checked = (wanted: Versions, upgrade: () => Promise<unknown>) =>
    withPdbCheck(upgrades.access, () => upgrades.checked(wanted, upgrade));

  it("returns the recorded Talos API responses", async () => {
    const { access } = upgrades;
    const reader = join(nodes.directory, "reader");
    const create = ["config", "new", "--roles", "os:reader", reader];
    await requireSuccess(runTalosctl(access, create));
    const talosctl = await findTalosctl("1.13.0");
    const { talosconfig: admin } = access;
    const [controlPlane] = nodes.controlPlanes;
    const [worker] = nodes.workers;
    requireRecorded(
      "1.13.0",
      await queryAll({ talosctl, admin, reader, nodes: { controlPlane, worker, unknown } }),
    );
  });

  it("refuses a removed kubelet feature gate that talosctl accepts", async () => {
    upgrades.request(nextMinor);
    await configureKubelet("featureGates: { StatefulSetAutoDeletePVC: true }");
    assert.match(
      fail(await upgrades.engine.run("dev", "preview")),
      /feature gate StatefulSetAutoDeletePVC of kubelet \(removed in 1\.35\)/,
    );
  });

  it("upgrades a Kubernetes minor despite kill -9, and a kubelet that does not start", async () => {
    const { request, up } = upgrades;
    // From 1.35 on, the kubelet refuses cgroup v1 by default.
    await configureKubelet("");
    await checked(nextMinor, async () => {
      request(nextMinor);
      await upgrades.killUpAt(/: runs control plane/);
      request(nextMinor, { timeouts: { verifySeconds: 180 } });
      const stopped = fail(await up().ended);
      request(nextMinor, { timeouts: { healthSeconds: 30 } });
      const refused = await up().ended;

      const machine = { kubelet: { extraConfig: { failCgroupV1: false } } };
      await runOnWorker("patch", "machineconfig", "--patch", JSON.stringify({ machine }));
      request(nextMinor);
      succeed(await up().ended);
      assert.match(stopped, /worker-1[^]*Code: KUBERNETES_NOT_UPGRADED/);
      assert.match(fail(refused), /Code: HEALTH_CHECK_FAILED/);
    });
  });

  it("upgrades Kubernetes and Talos patches as the rehearsal predicted", async () => {
    const { engine, access, request, up } = upgrades;
    request(nextPatches);
    const stack = join(engine.directory, "config", "Pulumi.dev.yaml");
    const page = join(engine.directory, "rehearsal.html");
    const rehearse = ["rehearse", "--page", page, "--stack-file", stack];
    const rehearsal = await upgrades.runCli(...rehearse, "--talosconfig", access.talosconfig);
    await checked(nextPatches, async () => succeed(await up().ended));
    const report = await upgrades.runCli("report", "--directory", upgrades.backupDirectory);
    assert.match(rehearsal, /The Kubernetes API stays available/);
    assert.match(report, /^Rehearsed: .*; nodes in the same order/m);
  });

  it("downgrades Talos despite kill -9 and Ctrl-C during reboots", async () => {
    const older = { ...nextPatches, talos: "1.13.0" };
    upgrades.request(older, { allow: ["downgrade@1.13.0"] });
    await checked(older, async () => {
      // Not the first node, which is the Kubernetes endpoint.
      await upgrades.killUpAt(/controlplane-[23]: Rebooting,/);
      assert.match(await upgrades.interruptUpAt(/: Rebooting,/), /Code: RUN_STOPPED/);
      succeed(await upgrades.up().ended);
    });
  });

  it("computes the same PDB status as the simulator", async () => {
    const kubectl = await upgrades.inNamespace("pdb");
    await kubectl(
      "apply -f -",
      pdbScenarios.flatMap(({ objects }) => objects),
    );
    const rollouts = pdbScenarios.flatMap(({ updates }) => updates);
    for (const { metadata } of rollouts)
      await kubectl(`rollout status deployment ${metadata.name}`);
    await kubectl("apply -f -", [
      ...rollouts,
      ...pdbScenarios.map((each) => each.podDisruptionBudget),
    ]);
    const read = async () => {
      const { items } = JSON.parse(await kubectl("get pdb --output=json")) as {
        items: { metadata: { name: string }; status: unknown }[];
      };
      return Object.fromEntries(items.map((pdb) => [pdb.metadata.name, pdbStatusOf(pdb.status)]));
    };
    const expected = Object.fromEntries(
      pdbScenarios.map((each) => [each.podDisruptionBudget.metadata.name, each.expected]),
    );
    for (let polls = 0; polls < 100 && !isDeepStrictEqual(await read(), expected); polls += 1)
      await setTimeout(3_000);
    const found = await read();
    await kubectl("delete namespace pdb");
    assert.deepEqual(found, expected);
  });

  it("upgrades Talos with a rollout in progress, a PDB and a fail-closed webhook", async () => {
    const { access, engine, request, up } = upgrades;
    const kubectl = await upgrades.inNamespace("shop");
    const kubelet = await kubectl(
      "get node worker-1 --output=jsonpath={.status.nodeInfo.kubeletVersion}",
    );
    const wanted = { talos: nextPatches.talos, kubernetes: kubelet.slice(1) };
    const { server, configuration } = failClosedWebhook("shop", wanted.kubernetes);
    await kubectl("apply -f -", [...server(false), ...shop(1)]);
    for (const name of ["guard", "shop"]) await kubectl(`rollout status deployment ${name}`);
    await kubectl("apply -f -", [configuration, ...shop(2)]);
    request(wanted);

    const refusal = fail(await engine.run("dev", "preview"));
    assert.match(refusal, /webhook-blocks-upgrade/);
    const [remedy = ""] = /kubectl patch \S+ guard [^']*-p '[^']+'/.exec(refusal) ?? [];
    const env = { PATH: dirname(access.kubectl), KUBECONFIG: access.kubeconfig };
    execSync(remedy, { env });
    succeed(await engine.run("dev", "preview"));

    await kubectl("apply -f -", server(true));
    await kubectl("rollout status deployment guard");
    await kubectl("apply -f -", [configuration]);
    await checked(wanted, async () => succeed(await up().ended));
    const status = "--output=jsonpath={.status.updatedReplicas}/{.status.readyReplicas}";
    assert.equal(
      await kubectl(`get deployment shop ${status}`),
      "1/4",
      "the rollout is still in progress",
    );
    const policy =
      "validatingwebhookconfiguration guard --output=jsonpath={.webhooks[0].failurePolicy}";
    assert.equal(await kubectl(`get ${policy}`), "Fail");
  });
});

/** Runs `upgrade` next to a Deployment with two replicas and a PDB, and asserts that one is always available. */
async function withPdbCheck(access: Access, upgrade: () => Promise<void>): Promise<void> {
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items: [web, budget] });
  await requireSuccess(runKubectl(access, ["apply", "-f", "-"], { input }));
  const wait = ["rollout", "status", "deployment", "web"];
  await requireSuccess(runKubectl(access, wait, { seconds: 300 }));
  const available: number[] = [];
  const stop = new AbortController();
  const watch = async (): Promise<void> => {
    const get = ["get", "deployment", "web", "--output=jsonpath={.status.availableReplicas}"];
    while (!stop.signal.aborted) {
      const { isGood, text } = await runKubectl(access, get);
      if (isGood) available.push(Number(text));
      await setTimeout(2_000);
    }
  };
  const watching = watch();
  await upgrade().finally(() => {
    stop.abort();
    return watching;
  });
  assert.ok(available.length > 0 && !available.includes(0), `replicas: ${available.join("")}`);
}

const metadata = { name: "web", namespace: "default" };
const labels = { app: "web" };
const web = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata,
  spec: {
    replicas: 2,
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        containers: [{ name: "web", image: "registry.k8s.io/pause:3.10" }],
        tolerations: [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }],
        topologySpreadConstraints: [
          {
            maxSkew: 1,
            topologyKey: "kubernetes.io/hostname",
            whenUnsatisfiable: "DoNotSchedule",
            labelSelector: { matchLabels: labels },
          },
        ],
      },
    },
  },
};
const budget = {
  apiVersion: "policy/v1",
  kind: "PodDisruptionBudget",
  metadata,
  spec: { minAvailable: 1, selector: { matchLabels: labels } },
};
