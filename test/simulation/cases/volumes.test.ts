import assert from "node:assert/strict";
import {
  installObjects,
  pauseImage as image,
  serviceObject,
  withBehavior,
  withSpec,
} from "../../../simulator/cluster/add-ons/install-objects";
import {
  claimObject,
  pdbObject,
  workloadObject,
} from "../../../simulator/cluster/add-ons/stateful-operators";
import { internalsOf } from "../../../simulator/cluster/internals";
import { isTerminating, nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { simulatedStack } from "../simulated-stack";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };
const node = "demo-worker-1";
const request = { ...versions, talosVersion: "1.13.9", nodes: [node] };
const done = { code: "done", text: "" };

function stackWith(objects: readonly KubernetesObject[]) {
  const lines: string[] = [];
  const stack = simulatedStack(
    { ...versions, controlPlanes: 1, workers: 2, workloads: [] },
    { onLine: ({ text }) => void lines.push(text) },
  );
  installObjects(stack.sim, objects);
  return { ...stack, lines };
}

describe("an NFS server on the node of its client", () => {
  const server = { namespace: "nfs", name: "server" };
  const client = { namespace: "apps", name: "wiki" };
  const nfs = { server: "10.96.7.7", path: "/files" };
  const accessModes = ["ReadWriteMany"];
  const status = { phase: "Bound" };
  const claimed = { persistentVolumeClaim: { claimName: "wiki" } };
  const strict = pdbObject(client, { minAvailable: 1, selector: { matchLabels: { app: "wiki" } } });
  const slow = withSpec(workloadObject("Deployment", { namespace: "other", name: "slow", image }), {
    minReadySeconds: 120,
  });

  for (const [title, source, settings, others] of [
    ["through a claim", claimed, {}, []],
    ["without a claim", { nfs }, {}, []],
    ["for longer than the drain's timeout", claimed, { drain: { timeoutSeconds: 10 } }, []],
    ["until force-drain deletes it", claimed, { allow: ["force-drain:apps/wiki"] }, [strict]],
    ["while the server's replacement is ready", claimed, { drain: { surge: true } }, [slow]],
  ] as const)
    it(`outlasts a client that mounts it ${title}`, async () => {
      const pod = { volumes: [{ name: "data", ...source }] };
      const { sim, job } = stackWith([
        workloadObject("Deployment", { ...server, image }),
        withSpec(serviceObject(server, { app: "server" }, 2_049), { clusterIP: nfs.server }),
        {
          apiVersion: "v1",
          kind: "PersistentVolume",
          metadata: { name: "files" },
          spec: { accessModes, claimRef: client, nfs },
          status,
        },
        { ...claimObject(client, { accessModes, volumeName: "files" }), status },
        withBehavior(workloadObject("Deployment", { ...client, image, pod }), {
          terminationSeconds: 20,
        }),
        ...others,
      ]);
      const { store } = internalsOf(sim);
      const here = (namespace: string): readonly KubernetesObject[] =>
        store.peekAll("Pod", namespace).filter((each) => nodeNameOf(each) === node);
      assert.equal(here("apps").length, 1);
      let clientsAtEviction: number | undefined;
      store.onChange(() => {
        if (here("nfs").some(isTerminating)) clientsAtEviction ??= here("apps").length;
      });
      assert.deepEqual(await job({ ...request, ...settings }), done);
      assert.equal(clientsAtEviction, 0);
    });
});
