import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { talosctl } from "../../../provider/adapters/talosctl/talosctl";
import { type Fields, fieldsOf } from "../../../provider/model/fields";
import { findEtcd, findKubeApiserver, findTalosctl } from "../../../scripts/find-tools";
import { virtualClock } from "../../../simulator/cluster/clocks";
import { createCluster } from "../../../simulator/cluster/create-cluster";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { collectionOf } from "../../../simulator/processes/mirror-objects";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import {
  addOn,
  configMap,
  install,
  liveObject,
  patchAs,
  ship,
} from "../../simulation/cases/shipped-objects";
import { makeScratch } from "../wire/wire-cluster";
import { openAccess } from "./kubernetes-under-test";
import { findEdits } from "../../../provider/preflight/find-edits";

function release(version: number): readonly KubernetesObject[] {
  return [
    configMap("settings", { zone: "stock", [`of-release-${version}`]: "a" }),
    addOn({ image: `quay.io/add-on:${version}`, args: ["a"] }),
    { apiVersion: "v1", kind: "Namespace", metadata: { name: "own", labels: { team: "a" } } },
  ];
}

const containers = [{ name: "main", args: ["b"], env: [{ name: "OWN", value: "a" }] }];
const patches = [
  { data: { zone: "own", added: "own" } },
  { spec: { template: { spec: { nodeSelector: { "kubernetes.io/os": "linux" }, containers } } } },
  { metadata: { labels: { "pod-security.kubernetes.io/enforce": "privileged" } } },
];

function manifestOf(object: KubernetesObject) {
  const { apiVersion, kind, metadata } = object;
  return { apiVersion, kind, namespace: metadata.namespace ?? "", name: metadata.name, object };
}

/** Leaves out the defaults, which only the real API server fills in. */
function summarize(object: KubernetesObject, live: Fields | undefined) {
  const edits = findEdits({ manifest: manifestOf(object), live }).map((edit) =>
    JSON.stringify(edit),
  );
  const fields = ["template", "spec", "containers", "image", "args", "env", "name"];
  return {
    edits: edits.toSorted(),
    data: live?.["data"],
    spec: JSON.stringify(fieldsOf(live?.["spec"]), fields),
  };
}

describe("the simulated upgrade-k8s, compared with talosctl 1.13 on a real kube-apiserver", () => {
  let simulator: Simulator | undefined;
  afterEach(async () => {
    simulator?.stop();
    if (simulator) await rm(simulator.directory, { recursive: true, force: true, maxRetries: 5 });
  });

  for (const [talosVersion, survivors] of [
    ["1.13.0", 4],
    ["1.12.0", 0],
  ] as const)
    it(`leaves ${survivors} of 6 edits with the control plane on Talos ${talosVersion}`, async () => {
      const nodes = [
        { name: "cp", role: "controlplane", talosVersion },
        { name: "worker", role: "worker", talosVersion: "1.12.0" },
      ] as const;
      const version = "1.34.3";
      const cluster = {
        nodes,
        talosVersion: "1.12.0",
        kubernetesVersion: version,
        workloads: [],
      };
      const real = {
        etcd: await findEtcd(),
        kubeApiserver: await findKubeApiserver(),
        // Without a default route, the API server finds no address to advertise.
        kubeApiserverFlags: ["--advertise-address=192.0.2.1"],
      };
      simulator = await startSimulator({ sim: cluster, real, directory: await makeScratch() });
      const { sim, talosconfigPath, kubeconfig } = simulator;
      const model = createCluster(cluster, virtualClock());
      const client = talosctl({
        path: await findTalosctl("1.13.0"),
        talosconfigPath,
        context: undefined,
        environment: {},
      });
      const { send, inspection } = openAccess(kubeconfig);
      const node = sim.nodes.get("cp")?.address ?? assert.fail();
      const applyToBoth = async (objects: readonly KubernetesObject[]): Promise<void> => {
        install(model, objects);
        ship(sim, objects);
        const task = { node, from: version, to: version, prune: false, skipsKubelets: true };
        const { exitCode, stderr } = await client.upgradeKubernetes(task, { deadlineMs: 240_000 });
        assert.equal(exitCode, 0, stderr);
      };
      const countEqualEdits = async (objects: readonly KubernetesObject[]): Promise<number> => {
        const expected = await Promise.all(
          objects.map(async (each) => summarize(each, await inspection.object(manifestOf(each)))),
        );
        assert.deepEqual(
          objects.map((each) => summarize(each, liveObject(model, each))),
          expected,
        );
        return expected.flatMap(({ edits }) => edits).length;
      };

      await applyToBoth(release(1));
      for (const [index, object] of release(1).entries()) {
        const { namespace, name } = object.metadata;
        const path = `${collectionOf(object.kind, namespace) ?? ""}/${name}?fieldManager=kubectl-patch`;
        const body = patches[index] ?? {};
        await send({
          method: "PATCH",
          contentType: "application/strategic-merge-patch+json",
          path,
          body,
        });
        patchAs(model, "kubectl-patch", object, body);
      }
      assert.equal(await countEqualEdits(release(1)), 6);
      await applyToBoth(release(2));
      assert.equal(await countEqualEdits(release(2)), survivors);
    });
});
