import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { addedDuration } from "../../../provider/plan/lines/estimate";
import { installObjects, withSpec } from "../../../simulator/cluster/add-ons/install-objects";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { internalsOf } from "../../../simulator/cluster/internals";
import { appObject } from "../pinned-workloads";
import { adoptedStack } from "../screens/adopted-stack";
import { recreatedApp } from "../screens/home-lab";

const patch = { talosVersion: "1.13.14" };
const minor = { kubernetesVersion: "1.36.8" };
const minors = { ...minor, talosVersion: "1.14.8" };
const settings = {
  rollbackOnFailure: true,
  drain: { surge: true, kubelets: "minor" },
  allow: ["control-plane-downtime"],
};

const apps = (count: number): readonly KubernetesObject[] =>
  Array.from({ length: count }, (_, index) =>
    recreatedApp({ namespace: "apps", name: `app-${index}` }),
  );

function withSlowProbe(name: string, kind?: "DaemonSet"): KubernetesObject {
  const livenessProbe = { tcpSocket: { port: 80 }, periodSeconds: 30, failureThreshold: 10 };
  return appObject(
    name,
    { containers: [{ name, image: "docker.io/example/slow:1", livenessProbe }] },
    kind,
  );
}

async function open(shape: string, objects: readonly KubernetesObject[]) {
  const [controlPlanes, workers] = shape.split("+").map(Number);
  const stack = await adoptedStack({ controlPlanes, workers, workloads: [] });
  installObjects(stack.sim, objects);
  return stack;
}

describe("the estimate", () => {
  const slow = ["a", "b", "c"].map((name) => withSlowProbe(name));
  const undrained = { kubernetesVersion: "1.35.12" };
  // prettier-ignore
  const rows: readonly (readonly [string, string, readonly KubernetesObject[], Properties])[] = [
    ["the pulls of a Kubernetes minor", "3+0", apps(45), minor],
    ["a slow probe on a single node", "1+0", slow.slice(0, 1), minor],
    ["a DaemonSet's slow probe, which no drain removes", "1+1", [withSlowProbe("agent", "DaemonSet")], minor],
    ["slow probes whose watches overlap", "1+3", slow, undrained],
    ["slow probes that are watched in turn", "1+3", slow, { ...undrained, rollbackOnFailure: false }],
  ];
  for (const [title, shape, objects, target] of rows)
    it(`is within 30 % of the run with ${title}`, async () => {
      const { sim, plan, up } = await open(shape, objects);
      const request = { ...settings, ...target };
      const { view } = await plan(request);
      const estimatedMs = Number(view.plan.estimatedMs) + addedDuration(view.findings);
      const started = sim.clock.now();
      assert.match(await up(request), /^Done in/m);
      const ratio = (sim.clock.now() - started) / estimatedMs;
      assert.ok(ratio >= 0.7 && ratio <= 1.3, String(ratio));
    });

  it("counts the start of replicas that wait for their nodes to reboot", async () => {
    const labelSelector = { matchLabels: { app: "store" } };
    const terms = [{ topologyKey: "kubernetes.io/hostname", labelSelector }];
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } };
    const added = [];
    for (const pod of [{}, { affinity }]) {
      const { plan } = await open("3+0", [withSpec(appObject("store", pod), { replicas: 3 })]);
      added.push(addedDuration((await plan({ ...settings, ...patch })).view.findings));
    }
    assert.deepEqual(added, [0, 120_000]);
  });

  it("counts the pulls of every drain", async () => {
    const { plan } = await open("3+0", apps(45));
    const added = async (target: Properties): Promise<number> =>
      addedDuration((await plan({ ...settings, ...target })).view.findings);
    const once = await added(patch);
    assert.ok(once > 0);
    const withFirstKubelet = await added(minors);
    assert.ok(withFirstKubelet > once && withFirstKubelet < 1.5 * once);
    assert.equal(await added({ ...minors, drain: { surge: true, kubelets: "never" } }), once);
  });

  for (const [runSeconds, jobs] of [
    [14_400, undefined],
    [200, 3],
  ] as const)
    it(`implies ${jobs ?? "no note on"} jobs with a run limit of ${runSeconds} s`, async () => {
      const { plan } = await open("3+0", []);
      const { view } = await plan({ ...settings, ...patch, timeouts: { runSeconds } });
      const note = view.findings.find(({ code }) => code === "several-jobs");
      assert.equal(note && Number(/\d+/.exec(note.message)?.[0]), jobs);
    });
});

describe("the number of pauses", () => {
  const pinned = appObject("pinned", {
    nodeSelector: { "kubernetes.io/hostname": "demo-worker-1" },
  });
  for (const [title, target, movable, ofPinned] of [
    ["a Talos patch", patch, "1-2 times", "once"],
    ["a Kubernetes minor", minor, "1-2 times", undefined],
    ["both minors", minors, "1-3 times", "once"],
  ] as const)
    it(`in ${title} is in the table, and holds for every workload`, async () => {
      const { sim, plan, up } = await open("3+3", [...apps(9), pinned]);
      const request = { ...settings, ...target };
      const { view, text } = await plan(request);
      const cells = ["Down until restarted", "No room on other nodes"].map(
        (label) => RegExp(`${label} .*workloads? +(once|\\S+ times):`).exec(text)?.[1],
      );
      assert.deepEqual(cells, [movable, ofPinned]);

      const { store } = internalsOf(sim);
      const pods = new Map<string, string>();
      store.onChange(() => {
        for (const { metadata } of store.peekAll("Pod"))
          pods.set(metadata.uid ?? "", `${metadata.namespace}/${metadata.labels?.["app"]}`);
      });
      assert.match(await up(request), /^Done in/m);
      const predicted = view.findings.flatMap(({ objects = [] }) => objects);
      for (const { name, times } of predicted.filter(({ effect }) => effect === "down")) {
        const pauses = [...pods.values()].filter((each) => each === name).length - 1;
        assert.ok(times && pauses >= times.min && pauses <= times.max, `${name}: ${pauses}`);
      }
    });
});
