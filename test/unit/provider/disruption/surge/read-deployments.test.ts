import assert from "node:assert/strict";
import {
  type DeploymentFacts,
  readDeployments,
} from "../../../../../provider/disruption/surge/read-deployments";
import { type KubernetesApi, PortError } from "../../../../../provider/ports";
import { buildPodFacts } from "../../run/pods";

const labels = { "pod-template-hash": "h" };
const pod = buildPodFacts({
  name: "web",
  controller: { kind: "ReplicaSet", name: "web-h" },
  labels: { ...labels, app: "web" },
  mountedClaims: ["web"],
});

/** One object of each kind, all named `default/web`. */
type Objects = Readonly<Record<string, object | "forbidden">>;

async function read(given: Objects, patchable = [""]): Promise<DeploymentFacts | undefined> {
  const objects: KubernetesApi["objects"] = ({ kind }) => {
    const found = given[kind] ?? (kind === "Deployment" ? {} : undefined);
    if (found === "forbidden")
      return Promise.reject(new PortError({ kind: "not-permitted", message: kind }));
    return Promise.resolve(
      found ? [{ metadata: { namespace: "default", name: "web" }, ...found }] : [],
    );
  };
  const mayPatchPods = (namespace: string): Promise<boolean> =>
    Promise.resolve(patchable.includes(namespace));
  const dryRunDetachment = (): Promise<undefined> => Promise.resolve(undefined);
  return (await readDeployments({ objects, mayPatchPods, dryRunDetachment }, [pod])).get(
    "Deployment default/web",
  );
}

const spec = (fields: object): Objects => ({ Deployment: { spec: fields } });
const status = (fields: object): Objects => ({ Deployment: { status: fields } });
const template = (fields: object): Objects => spec({ template: { spec: fields } });
const claim = (...accessModes: string[]): Objects => ({
  ...template({ volumes: [{ persistentVolumeClaim: { claimName: "web" } }] }),
  PersistentVolumeClaim: { spec: { accessModes } },
});

describe("readDeployments", () => {
  for (const [obstacle, objects] of [
    [undefined, {}],
    ["recreate", spec({ strategy: { type: "Recreate" } })],
    ["max-surge", spec({ strategy: { rollingUpdate: { maxSurge: 0 } } })],
    ["max-surge", spec({ strategy: { rollingUpdate: { maxSurge: "0%" } } })],
    [undefined, spec({ strategy: { rollingUpdate: { maxSurge: "1%" } } })],
    ["paused", spec({ paused: true })],
    ["rollout", status({ replicas: 2, updatedReplicas: 1 })],
    ["rollout", status({ conditions: [{ reason: "ProgressDeadlineExceeded" }] })],
    ["rollout", { Deployment: { metadata: { namespace: "default", name: "web", generation: 2 } } }],
    ["failing", status({ conditions: [{ reason: "FailedCreate" }] })],
    ["placement", template({ nodeName: "a" })],
    ["volume", claim("ReadWriteOnce")],
    ["volume", claim("ReadWriteOncePod")],
    ["volume", claim("ReadOnlyMany", "ReadWriteOnce")],
    ["volume", template({ volumes: [{ iscsi: {} }] })],
    ["volume", template({ resourceClaims: [{ resourceClaimName: "gpu" }] })],
    [undefined, template({ volumes: [{ ephemeral: {} }, { emptyDir: {} }] })],
    ["adoption", { DaemonSet: { spec: { selector: { matchLabels: { app: "web" } } } } }],
    [undefined, { DaemonSet: { spec: { selector: { matchLabels: { app: "agent" } } } } }],
    ["service", { Service: { spec: { selector: labels } } }],
    [undefined, { Service: { spec: { selector: { app: "web" } } } }],
  ] as const)
    it(`${obstacle ?? "no obstacle"}: ${JSON.stringify(objects)}`, async () => {
      assert.deepEqual(await read(objects), { obstacle, charges: [] });
    });

  const nfs = { volumes: [{ name: "data", nfs: {} }] };
  const mounted = (readOnly: boolean) =>
    template({ ...nfs, containers: [{ volumeMounts: [{ name: "data", readOnly }] }] });
  const annotated = (annotations: object) => spec({ template: { metadata: { annotations } } });
  const unavailable = (maxUnavailable: unknown) =>
    spec({ strategy: { rollingUpdate: { maxUnavailable } } });
  for (const [singleton, objects] of [
    ["single-writer", claim("ReadWriteMany")],
    [undefined, claim("ReadOnlyMany")],
    ["single-writer", mounted(false)],
    [undefined, mounted(true)],
    [undefined, template({ volumes: [{ nfs: { readOnly: true } }] })],
    [undefined, spec({ replicas: 2, template: { spec: nfs } })],
    ["fixed-address", annotated({ "k8s.v1.cni.cncf.io/networks": '[{"ips": ["192.0.2.2/24"]}]' })],
    [undefined, annotated({ "k8s.v1.cni.cncf.io/networks": "lan" })],
    ["fixed-address", annotated({ "cni.projectcalico.org/ipAddrs": '["192.0.2.2"]' })],
    ["stops-first", unavailable(1)],
    ["stops-first", unavailable("100%")],
    [undefined, unavailable("25%")],
    [undefined, unavailable(0)],
  ] as const)
    it(`${singleton ?? "may run twice"}: ${JSON.stringify(objects)}`, async () => {
      const facts = await read(objects);
      assert.deepEqual([facts?.obstacle, facts?.singleton], [undefined, singleton]);
    });

  it("does not fail for a missing permission", async () => {
    assert.equal((await read({}, []))?.obstacle, "permission");
    assert.deepEqual(await read({}, ["default"]), { obstacle: undefined, charges: [] });
    assert.equal(await read({ ResourceQuota: "forbidden" }), undefined);
  });

  const resources = { requests: { cpu: "100m" }, limits: { cpu: "1" } };
  const initContainers = [{ resources, restartPolicy: "Always" }];
  const Pod = { spec: { containers: [{ resources }], initContainers, priorityClassName: "low" } };
  const ofClass = (name: string): object => ({
    scopeSelector: {
      matchExpressions: [{ scopeName: "PriorityClass", operator: "In", values: [name] }],
    },
  });
  for (const [resource, scope, needed] of [
    ["pods", {}, [1_000]],
    ["cpu", {}, [200]],
    ["requests.cpu", { scopes: ["NotTerminating"] }, [200]],
    ["limits.cpu", {}, [2_000]],
    ["services", {}, []],
    ["pods", { scopes: ["BestEffort"] }, []],
    ["count/pods", ofClass("low"), [1_000]],
    ["pods", ofClass("high"), []],
  ] as const)
    it(`charges a quota of ${resource} with ${JSON.stringify(scope)}`, async () => {
      const ResourceQuota = {
        spec: scope,
        status: { hard: { [resource]: "3" }, used: { [resource]: "2" } },
      };
      const facts = await read({ Pod, ResourceQuota });
      assert.deepEqual(
        facts?.charges.map((charge) => [charge.free, charge.needed]),
        needed.map((amount) => [1_000, amount]),
      );
    });
});
