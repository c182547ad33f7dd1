import assert from "node:assert/strict";
import { pauseImage } from "../../../../simulator/cluster/add-ons/install-objects";
import type {
  ContainerProgram,
  ContainerStart,
} from "../../../../simulator/cluster/kubernetes/container-programs";
import { sample } from "../../../support/sample";
import {
  type ApplicationStack,
  crash,
  stackWithApplications,
} from "../../bad-changes/applications";
import { countReverts, templateSettings } from "./run-untidy";
import { hourMs, minuteMs } from "./scenario";

const probed = {
  containers: [{ name: "app", image: pauseImage, readinessProbe: { tcpSocket: { port: 80 } } }],
};

/** Each workload has one broken pod, and two that work. */
function addPartlyBrokenWorkloads(stack: ApplicationStack, { needsProbe = false }): void {
  const isOn = (index: number) => (start: ContainerStart) => start.node.name === stack.host(index);
  const isLastMember = ({ pod }: ContainerStart): boolean => pod.metadata.name.endsWith("-2");
  const workloads: [Parameters<typeof stack.add>[0], object, Partial<ContainerProgram>][] = [
    ["DaemonSet", probed, { behave: (start) => (isOn(0)(start) ? crash : {}) }],
    ["DaemonSet", {}, { behave: (start) => (isOn(1)(start) ? { exitsAfter: 15 } : {}) }],
    ["DaemonSet", probed, { failsProbe: isOn(2) }],
    ["DaemonSet", probed, { cannotStart: isOn(1) }],
    ["StatefulSet", probed, { behave: (start) => (isLastMember(start) ? crash : {}) }],
  ];
  for (const [index, [kind, pod, program]] of workloads.entries()) {
    if (needsProbe && pod !== probed) continue;
    stack.program(`app-${index}`, program);
    stack.add(kind, `app-${index}`, 3, pod);
  }
}

interface Stop {
  /** The job is stopped at the nth line of progress that matches. */
  readonly at: readonly [RegExp, number];
  readonly by: "interrupt" | "kill";
  /** For how long the pods have been broken, and how much later the next job starts. */
  readonly timesMs: readonly [number, number];
  /** The record loses its templates, as if they were too many. Only a probe then dates a failure. */
  readonly isRecordFull?: boolean;
}

function dropRecordedTemplates({ store }: ApplicationStack): void {
  const key = "talos-upgrade.pulumi.com/run";
  const lease = store.get("Lease", "kube-system", "pulumi-talos-upgrade") ?? assert.fail();
  const record: unknown = JSON.parse(lease.metadata.annotations?.[key] ?? "");
  const text = JSON.stringify(record, (name, value: unknown) =>
    name.endsWith("Templates") ? undefined : value,
  );
  const annotations = { ...lease.metadata.annotations, [key]: text };
  store.update({ ...lease, metadata: { ...lease.metadata, annotations } });
}

async function finishAfter({
  at: [pattern, nth],
  by,
  timesMs: [brokenMs, pauseMs],
  isRecordFull = false,
}: Stop) {
  let onLine = (_text: string): void => undefined;
  const settings = {
    ...templateSettings,
    kubernetesVersion: "1.35.5",
    lease: { waitSeconds: 900 },
  };
  const stack = await stackWithApplications("3+0", settings, 1, {
    onLine: ({ text }) => onLine(text),
  });
  addPartlyBrokenWorkloads(stack, { needsProbe: isRecordFull });
  const reverts = countReverts(stack.sim);
  let seen = 0;
  onLine = (text) => {
    if (pattern.test(text) && (seen += 1) === nth) stack.clock.after(1, stack[by]);
  };
  await stack.wait(brokenMs);
  const first = await stack.up(stack.request);
  assert.ok(seen >= nth, `The step has not come: ${first.text}`);
  if (isRecordFull) dropRecordedTemplates(stack);
  await stack.wait(pauseMs);
  const { code, text } = await stack.up(stack.request);
  assert.ok(code === "done" || code === "same", text);
  assert.deepEqual([stack.changed().length, reverts], [3, { talos: 0, kubelet: 0, apiServer: 0 }]);
}

describe("a healthy upgrade of a cluster with partly broken workloads", () => {
  const eachNode = (pattern: RegExp) => [1, 2, 3].map((nth) => [pattern, nth] as const);
  const steps: readonly Stop["at"][] = [
    [/^Verify the workloads/, 1],
    [/: runs Talos/, 2],
    [/^Back up etcd/, 1],
    ...eachNode(/: runs control plane/),
    [/^Upgrade the kubelets/, 1],
    ...eachNode(/: runs kubelet/),
    [/^Verify every component/, 1],
    [/^Pull the installer/, 1],
    ...eachNode(/: drained/),
    ...eachNode(/waiting for it to boot/),
    [/: runs Talos/, 1],
    [/: runs Talos/, 3],
    [/^Verify the cluster/, 1],
  ];
  const ways: readonly Omit<Stop, "at">[] = [
    { by: "interrupt", timesMs: [6 * minuteMs, hourMs] },
    { by: "kill", timesMs: [hourMs, minuteMs] },
  ];
  for (const at of sample(2, steps))
    for (const way of ways)
      it(`is finished by the next job after "${way.by}" at ${String(at)}`, () =>
        finishAfter({ at, ...way }));

  for (const at of sample(1, steps.slice(0, 2)))
    it(`is finished after a stop at ${String(at)}, if the record has no room for them`, () =>
      finishAfter({ at, by: "interrupt", timesMs: [hourMs, hourMs], isRecordFull: true }));
});
