import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { pauseImage as image } from "../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../simulator/cluster/add-ons/stateful-operators";
import { injectObjects, localVolume } from "../../../simulator/cluster/defects/workload-defects";
import { isPodReady, nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { actAs } from "../../../simulator/cluster/record";
import { pastedSettings } from "../../support/paste";
import {
  type ApplicationStack,
  crash,
  minuteMs,
  onNewTalos,
  type Shape,
  stackWithApplications,
} from "../bad-changes/applications";
import { withSettings } from "../runner/config-commands";

const emptyDir = { emptyDir: {} };
const hostPath = { hostPath: { path: "/var/mnt/notes" } };
const claim = { persistentVolumeClaim: { claimName: "notes" } };
const consent = { allow: ["control-plane-downtime", "lose-data:default/app"] };

interface Application {
  readonly kind: "Deployment" | "StatefulSet" | "DaemonSet";
  readonly volume: object;
  /** Default: `/data`. */
  readonly mountPath?: string;
  readonly isGrafana?: true;
  readonly pod?: object;
}

const grafana = { volume: emptyDir, mountPath: "/var/lib/grafana/", isGrafana: true } as const;
const database: Application = { kind: "StatefulSet", volume: emptyDir };
const notes: Application = { kind: "Deployment", volume: hostPath };
const onVolume: Application = { kind: "StatefulSet", volume: claim };

function install({ sim }: ApplicationStack, application: Application): void {
  const { kind, volume, mountPath = "/data", isGrafana } = application;
  const pod = {
    containers: [{ name: "app", image, volumeMounts: [{ name: "files", mountPath }] }],
    volumes: [{ name: "files", ...volume }],
    ...application.pod,
  };
  const labels = { app: "app", ...(isGrafana && { "app.kubernetes.io/name": "grafana" }) };
  injectObjects(sim, [
    ...(volume === claim ? localVolume("notes", "").map(withoutAffinity) : []),
    workloadObject(kind, { namespace: "default", name: "app", image, labels, pod }),
  ]);
}

function withoutAffinity(object: KubernetesObject): KubernetesObject {
  if (object.kind !== "PersistentVolume") return object;
  const { nodeAffinity: _affinity, local: _local, ...spec } = object.spec as Properties;
  return { ...object, spec: { ...spec, ...hostPath } };
}

function uids(stack: ApplicationStack): readonly string[] {
  return stack.pods().map(({ metadata }) => metadata.uid ?? "");
}

describe("data that a pod keeps on its node", () => {
  const kubelets = {
    talosVersion: "1.13.0",
    kubernetesVersion: "1.35.6",
    drain: { kubelets: "always" },
  };
  // prettier-ignore
  const known: readonly [string, Application, Shape, Properties?][] = [
    ["an add-on's emptyDir", { kind: "Deployment", ...grafana }, "1+2"],
    ["the same in a DaemonSet", { kind: "DaemonSet", ...grafana }, "1+2"],
    ["a StatefulSet's emptyDir", database, "1+2"],
    ["the same on a single node", database, "1+0"],
    ["the same with drain.leave", database, "1+2", { drain: { leave: "app=app" } }],
    ["the same with a selector for other pods", database, "1+2", { drain: { localData: "app=other" } }],
    ["the same in a drain for a kubelet", database, "1+2", kubelets],
    ["the same in a rolling reboot", database, "1+2", { talosVersion: "1.13.0", rebootRequest: "now" }],
    ["a generic ephemeral volume", { ...database, volume: { ephemeral: { volumeClaimTemplate: {} } } }, "1+0"],
    ["a hostPath", notes, "1+2"],
    ["a hostPath at /config", { ...notes, mountPath: "/config" }, "1+2"],
    ["a Deployment's database", { kind: "Deployment", volume: emptyDir, mountPath: "/var/lib/postgresql/data" }, "1+2"],
    ["a hostPath in a PersistentVolume", onVolume, "1+2"],
    ["a cache with drain.localData: refuse", { kind: "Deployment", volume: emptyDir }, "1+2", { drain: { localData: "refuse" } }],
  ];
  for (const [title, application, shape, settings] of known)
    it(`is lost only after the printed command: ${title}`, async () => {
      const stack = await stackWithApplications(shape, settings);
      install(stack, application);
      const before = uids(stack);
      const { code, text } = await stack.nextJob();
      assert.deepEqual([code, uids(stack)], ["local-data", before], text);
      const accepted = withSettings(stack.request, pastedSettings(text));
      assert.deepEqual(accepted["allow"], consent.allow);
      assert.deepEqual(await stack.nextJob(accepted), { code: "done", text: "" });
    });

  const pinned = { nodeSelector: { "kubernetes.io/hostname": "demo-worker-1" } };
  // prettier-ignore
  const others: readonly [string, Application, Shape, Properties?][] = [
    ["a Deployment's cache", { kind: "Deployment", volume: emptyDir }, "1+2"],
    ["a hostPath with a node selector", { ...notes, pod: pinned }, "1+2"],
    ["a hostPath on a single node", notes, "1+0"],
    ["a DaemonSet's hostPath", { ...notes, kind: "DaemonSet" }, "1+2"],
    ["drain.localData: evict", database, "1+2", { drain: { localData: "evict" } }],
    ["a patch of Kubernetes", database, "1+2", { ...kubelets, drain: {} }],
  ];
  for (const [title, application, shape, settings] of others)
    it(`does not refuse ${title}`, async () => {
      const stack = await stackWithApplications(shape, settings);
      install(stack, application);
      assert.deepEqual(await stack.nextJob(), { code: "done", text: "" });
    });

  for (const [title, pod] of Object.entries({ "a movable pod": {}, "a pinned pod": pinned }))
    it(`gets no second pod in the test of a kubelet: the hostPath of ${title}`, async () => {
      const stack = await stackWithApplications("1+2", { ...kubelets, drain: {} });
      install(stack, { ...notes, mountPath: "/config", pod });
      const before = uids(stack);
      assert.deepEqual(await stack.nextJob(), { code: "done", text: "" });
      assert.ok(!stack.lines.join().includes("a new pod of Deployment default/app"));
      assert.deepEqual(uids(stack), before);
    });

  const arriving = Object.entries({ database, notes, onVolume });

  // No drain evicts the pod of a DaemonSet, but the reboot ends it.
  const agent: Application = { kind: "DaemonSet", ...grafana };
  for (const [title, application] of [...arriving, ["agent", agent] as const])
    it(`stops the run if it arrives after the preview: ${title}`, async () => {
      const stack = await stackWithApplications("1+2");
      let before: readonly string[] = [];
      // The first worker is cordoned, so the pod starts on the second.
      stack.afterHosts("cordon", 1, () => {
        install(stack, application);
        before = uids(stack);
      });
      const { code, text } = await stack.nextJob();
      assert.deepEqual([code, uids(stack)], ["DRAIN_REFUSED", before], text);
      const accepted = withSettings(stack.request, pastedSettings(text));
      assert.deepEqual(await stack.nextJob(accepted), { code: "done", text: "" });
    });

  for (const [title, application] of arriving)
    for (const [settings, evictions] of [
      [{}, 0],
      [consent, 1],
    ] as const)
      it(`is evicted ${evictions} times for a counter-test: ${title}`, async () => {
        const workers = { soakSeconds: 1_800 };
        const stack = await stackWithApplications("1+2", {
          ...settings,
          workers,
          rollbackOnFailure: false,
        });
        let failing: KubernetesObject["metadata"] | undefined;
        const kill = stack.program("app", {
          behave: ({ pod }) => (pod.metadata.uid === failing?.uid ? crash : {}),
        });
        stack.afterHosts("uncordon", 1, () => {
          install(stack, application);
          stack.clock.after(5 * minuteMs, () => {
            failing = stack.pods()[0]?.metadata;
            kill();
          });
        });
        assert.notEqual((await stack.nextJob()).code, "done");
        const evicted = stack
          .logged("evict")
          .filter(({ detail }) => detail === `default/${failing?.name}`);
        assert.equal(evicted.length, evictions);
      });

  it("does not stop an automatic rollback, which names it", async () => {
    const stack = await stackWithApplications("1+2");
    stack.add("Deployment", "web", 2);
    stack.program("web", { behave: onNewTalos({ exitsAfter: 60 }) });
    stack.afterHosts("uncordon", 1, () => install(stack, { ...database, pod: pinned }));
    const { code, text } = await stack.nextJob();
    assert.deepEqual([code, stack.changed().includes(stack.host(0))], ["ROLLED_BACK", false], text);
    assert.match(text, /StatefulSet default\/app .*\/data/);
  });

  it("gets a warning for its entry only once the workload is gone", async () => {
    for (const isInstalled of [true, false]) {
      const stack = await stackWithApplications("1+2", consent);
      if (isInstalled) install(stack, database);
      await stack.nextJob();
      assert.equal(stack.lines.join().includes("allow-unused"), !isInstalled);
    }
  });

  it("is not left unprotected by a misspelled setting", async () => {
    const stack = await stackWithApplications("1+2", { drain: { localData: "refused" } });
    assert.match((await stack.nextJob()).text, /drain\.localData/);
  });
});

describe("the data of Alertmanager", () => {
  async function stackWithMembers(shape: Shape, replicas: number) {
    const stack = await stackWithApplications(shape);
    const labels = { app: "app", "app.kubernetes.io/name": "alertmanager" };
    const pod = {
      containers: [
        { name: "app", image, volumeMounts: [{ name: "main-db", mountPath: "/alertmanager" }] },
      ],
      volumes: [{ name: "main-db", ...emptyDir }],
    };
    const members = { namespace: "default", name: "app", image, labels, pod, replicas };
    injectObjects(stack.sim, [workloadObject("StatefulSet", members)]);
    return stack;
  }

  it("needs no consent, and keeps a ready member even if a drain has gathered all on one node", async () => {
    const stack = await stackWithMembers("1+2", 2);
    let [fewest, wereGathered] = [Infinity, false];
    stack.sim.listeners.add(() => {
      const ready = stack
        .pods()
        .filter((pod) => isPodReady(pod) && !pod.metadata.deletionTimestamp);
      fewest = Math.min(fewest, ready.length);
      wereGathered ||= ready.length === 2 && new Set(ready.map(nodeNameOf)).size === 1;
    });
    assert.deepEqual(await stack.nextJob(), { code: "done", text: "" });
    assert.deepEqual({ fewest, wereGathered }, { fewest: 1, wereGathered: true });
    assert.ok(!stack.lines.join().includes("emptydir-deleted"));
  });

  it("keeps its last member if the replacement of the other finds no node", async () => {
    const stack = await stackWithMembers("1+2", 2);
    const { sim } = stack;
    sim.listeners.add((change) => {
      const { action, node, detail } = change.kind === "log" ? change.entry : {};
      if (action !== "evict" || node !== stack.host(1) || !detail?.startsWith("default/")) return;
      sim.clock.after(1, () => {
        const other = sim.kubernetes.get("Node", undefined, stack.host(0)) ?? assert.fail();
        actAs(sim, "a user", () =>
          sim.kubernetes.update({ ...other, spec: { unschedulable: true } }),
        );
      });
    });
    const { code, text } = await stack.nextJob();
    assert.equal(code, "DRAIN_TIMED_OUT", text);
    assert.ok(stack.pods().some((pod) => isPodReady(pod) && nodeNameOf(pod) === stack.host(1)));
  });

  for (const [shape, replicas] of [
    ["1+2", 1],
    ["1+0", 3],
  ] as const)
    it(`needs consent with ${replicas} members on ${shape} nodes`, async () => {
      const stack = await stackWithMembers(shape, replicas);
      assert.equal((await stack.nextJob()).code, "local-data");
    });
});
