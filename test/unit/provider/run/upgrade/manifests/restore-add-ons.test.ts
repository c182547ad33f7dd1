import assert from "node:assert/strict";
import type { Fields } from "../../../../../../provider/model/fields";
import { metadataOf } from "../../../../../../provider/model/kubernetes-objects";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { newProgress, type RunState } from "../../../../../../provider/run/job/run-state";
import {
  noteRollouts,
  recordedRollouts,
  recordRevisions,
} from "../../../../../../provider/run/upgrade/manifests/record-rollouts";
import {
  isRestorable,
  restoreAddOn,
} from "../../../../../../provider/run/upgrade/manifests/restore-add-ons";
import { templateOf } from "../../../../../../provider/workloads/templates";
import { jobStateAfter } from "../../job-state";

const coreDns = { kind: "Deployment", namespace: "kube-system", name: "coredns" } as const;

function template(tag: string, configMap = "corefile") {
  const containers = [{ name: "coredns", image: `coredns:${tag}` }];
  const volumes = [{ configMap: { name: configMap } }];
  return { metadata: { labels: { app: "dns" } }, spec: { containers, volumes } };
}

/** A run that has seen the manifests change CoreDNS from `old` to `new`, together with its Corefile. */
async function afterManifests(newConfigMap = "corefile") {
  const objects = new Map<string, Fields>();
  const put = (kind: string, name: string, fields: Fields) =>
    objects.set(name, { kind, metadata: { name, uid: name }, ...fields });
  const kubernetes = {
    objects: ({ kind, name }: { kind: string; name?: string }) =>
      Promise.resolve(
        [...objects].flatMap(([key, each]) =>
          each["kind"] === kind && key === (name ?? key) ? [each] : [],
        ),
      ),
    replaceObject: (object: Fields) =>
      Promise.resolve(objects.set(metadataOf(object, "name"), object)),
  };
  let now = 0;
  const clock = { now: () => now, sleep: (ms: number) => Promise.resolve((now += ms)) };
  const ignore = () => undefined;
  const run = {
    ports: { kubernetes, clock, reporter: { warn: ignore, emit: ignore } },
    snapshot: { nodes: [] },
    ...jobStateAfter({ kubernetes: { rollouts: [] } } as unknown as BegunHop),
  } as unknown as RunState;
  const deploy = (next: Fields) => put("Deployment", "coredns", { spec: { template: next } });

  deploy(template("old"));
  put("ConfigMap", "corefile", { data: { Corefile: "old" } });
  await recordRevisions(run, [coreDns]);
  deploy(template("new", newConfigMap));
  objects.delete("corefile");
  put("ConfigMap", newConfigMap, { data: { Corefile: "new" } });
  await noteRollouts(run);

  const rollout = recordedRollouts(run).find(isRestorable) ?? assert.fail();
  const nextRun = { ...run, progress: newProgress() };
  const live = () => templateOf(objects.get("coredns") ?? {});
  return { run, nextRun, rollout, objects, put, deploy, live };
}

describe("restoreAddOn", () => {
  it("restores the template and the ConfigMap that it mounts", async () => {
    const { run, rollout, objects, live } = await afterManifests();
    await restoreAddOn(run, rollout);
    assert.deepEqual(live(), template("old"));
    assert.deepEqual(objects.get("corefile")?.["data"], { Corefile: "old" });
  });

  it("restores only the image if the previous ConfigMap has been pruned", async () => {
    const { run, rollout, live } = await afterManifests("corefile-2");
    await restoreAddOn(run, rollout);
    assert.deepEqual(live(), template("old", "corefile-2"));
  });

  it("leaves an image that someone has installed since", async () => {
    const { run, rollout, deploy, live } = await afterManifests();
    deploy(template("fixed"));
    await restoreAddOn(run, rollout);
    assert.deepEqual(live(), template("fixed"));
  });

  it("takes the template from its ReplicaSet in a later run, and fails without one", async () => {
    const { nextRun, rollout, put, live } = await afterManifests();
    await assert.rejects(restoreAddOn(nextRun, rollout), { code: "CLUSTER_CALL_FAILED" });
    const labels = { app: "dns", "pod-template-hash": "abc" };
    put("ReplicaSet", "coredns-abc", {
      metadata: { ownerReferences: [{ uid: "coredns" }] },
      spec: { template: { ...template("old"), metadata: { labels } } },
    });
    await restoreAddOn(nextRun, rollout);
    assert.deepEqual(live(), template("old"));
  });
});
