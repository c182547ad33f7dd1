import assert from "node:assert/strict";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { cutPodNetwork } from "../../../simulator/cluster/kubernetes/pod-network";
import type { SimulatedNode } from "../../../simulator/cluster/types";
import { sample } from "../../support/sample";
import {
  type ApplicationStack,
  crash,
  hourMs,
  minuteMs,
  stackWithApplications,
} from "../bad-changes/applications";
import { versions } from "../cases/existing-stack";
import { withPrintedEntry } from "../runner/config-commands";

const probed = {
  containers: [
    { name: "app", image: pauseImage, readinessProbe: { httpGet: { path: "/", port: 8080 } } },
  ],
};
const [bad, fixed] = ["1.35.4", "1.35.6"];

function hasKubelet(version: string, { kubelet }: SimulatedNode): boolean {
  return kubelet.image.includes(version);
}

function countKubelets({ sim }: ApplicationStack, version: string): number {
  return [...sim.nodes.values()].filter((node) => hasKubelet(version, node)).length;
}

/** Adds a DaemonSet whose pods crash on the selected nodes. */
function addDaemonSet(
  stack: ApplicationStack,
  name: string,
  fails: (node: SimulatedNode) => boolean,
) {
  stack.add("DaemonSet", name, 0, probed);
  stack.program(name, {
    behave: ({ node }) => (fails(node) ? crash : {}),
    exitsIn: ({ node }) => fails(node) && 2,
  });
}

describe("the repair of a failed Kubernetes upgrade", () => {
  /** The upgrade has failed on `app`, which crashes under the bad kubelet once two nodes have it. */
  async function afterFailure(prepare: (stack: ApplicationStack) => void) {
    const stack = await stackWithApplications("3+0", { ...versions, rollbackOnFailure: false });
    let hasShown = false;
    addDaemonSet(stack, "app", (node) => {
      hasShown ||= countKubelets(stack, bad) === 3;
      return hasShown && hasKubelet(bad, node);
    });
    prepare(stack);
    assert.notEqual((await stack.nextJob({ kubernetesVersion: bad })).code, "done");
    assert.equal(countKubelets(stack, bad), 3);
    return stack;
  }

  const newFaults: Record<string, (stack: ApplicationStack) => void> = {
    "crashes another DaemonSet": (stack) =>
      addDaemonSet(stack, "other", (node) => hasKubelet(fixed, node)),
    "cuts the pod network": (stack) => {
      stack.add("DaemonSet", "other", 0, probed);
      cutPodNetwork(stack.sim, (node) => hasKubelet(fixed, node));
    },
  };
  for (const [fault, prepare] of Object.entries(newFaults))
    it(`stops at one node, also in later jobs, if the fixed release ${fault}`, async () => {
      const stack = await afterFailure(prepare);
      for (const job of [1, 2, 3]) {
        const { code } = await stack.nextJob({ kubernetesVersion: fixed, rollbackOnFailure: true });
        assert.notEqual(code, "done");
        assert.equal(countKubelets(stack, fixed), 1, `job ${job}`);
      }
      assert.equal((await stack.nextJob()).code, "done");
    });

  for (const kubernetesVersion of [fixed, versions.kubernetesVersion])
    it(`reaches ${kubernetesVersion} although more fails meanwhile under the bad kubelets`, async () => {
      const stack = await afterFailure((stack) => {
        let hasShown = false;
        addDaemonSet(stack, "other", (node) => {
          hasShown ||= stack.lines.some((line) => line.includes(`plane ${kubernetesVersion}`));
          return hasShown && hasKubelet(bad, node);
        });
      });
      const { code, text } = await stack.nextJob({ kubernetesVersion });
      assert.equal(code, "done", text);
      assert.deepEqual([stack.ready(), stack.ready("other")], [3, 3]);
    });

  it("does not succeed while something that had failed before it stays broken", async () => {
    const stack = await afterFailure((stack) => {
      let isBroken = false;
      addDaemonSet(stack, "other", () => (isBroken ||= countKubelets(stack, bad) === 3));
    });
    assert.notEqual((await stack.nextJob({ kubernetesVersion: fixed })).code, "done");
  });
});

describe("a declared repair of Talos", () => {
  const isBroken = ({ running }: SimulatedNode) => running.talosVersion === versions.talosVersion;
  const repair = { allow: [`repair-from:${versions.talosVersion}`], rollbackOnFailure: true };

  it("says in its preview that it is not rolled back", async () => {
    const stack = await stackWithApplications("3+0");
    const isAnnounced = async (request: object): Promise<boolean> => {
      stack.lines.length = 0;
      await stack.plan({ ...stack.request, ...request, __run: { isPreview: true } });
      return stack.lines.some((line) => line.includes("no-rollback"));
    };
    assert.deepEqual(
      [await isAnnounced(repair), await isAnnounced({ ...repair, allow: [] })],
      [true, false],
    );
  });

  it("finishes although the pods that its first drain moves fail on the broken nodes", async () => {
    const stack = await stackWithApplications("3+0", repair);
    stack.add("Deployment", "app", 3, probed);
    await stack.wait(minuteMs);
    const running = stack.pods().map(({ metadata }) => metadata.uid);
    stack.program("app", {
      behave: ({ node, pod }) =>
        isBroken(node) && !running.includes(pod.metadata.uid) ? crash : {},
    });
    const { code, text } = await stack.nextJob();
    assert.equal(code, "done", text);
    assert.equal(stack.ready(), 3);
  });

  const symptoms = {
    "crash, and are ready in between": { pod: {}, behave: () => ({ exitsAfter: 50 }) },
    "crash at once": { pod: probed, behave: () => crash },
    "never become ready": { pod: probed, behave: () => ({ readyAfter: Infinity }) },
  };
  for (const [symptom, { pod, behave }] of sample(1, Object.entries(symptoms)))
    it(`is offered before the first reboot if the spread pods of a PDB ${symptom}`, async () => {
      const stack = await stackWithApplications("3+3");
      stack.program("app", { behave: ({ node }) => (isBroken(node) ? behave() : {}) });
      stack.add("Deployment", "app", 3, pod);
      stack.addPdb();
      await stack.wait(8 * hourMs);
      // The preview must not depend on the moment, so it is made at the worst one.
      for (let polls = 0; polls < 40 && stack.ready() < 3; polls += 1) await stack.wait(10_000);
      const { text } = await stack.up(stack.request);
      assert.deepEqual(stack.changed(), []);
      const edited = withPrintedEntry(stack.request, text, "repair-from");
      assert.equal((await stack.nextJob(edited)).code, "done");
    });
});

describe("a job that is stopped after a kubelet has cut the pod network", () => {
  for (const allow of [[], [`repair-from:${versions.kubernetesVersion}`]])
    it(`reports that in place of the stop, with allow ${JSON.stringify(allow)}`, async () => {
      let isCut = false;
      const stack = await stackWithApplications(
        "3+0",
        { ...versions, kubernetesVersion: bad, allow, rollbackOnFailure: false },
        1,
        {
          // Only the checks before the stop come after this.
          onLine: ({ text }) => void (isCut ||= text.includes(": runs kubelet")),
        },
      );
      stack.add("DaemonSet", "app", 0, probed);
      cutPodNetwork(stack.sim, (node) => isCut && hasKubelet(bad, node));
      const { code } = await stack.nextJob({
        drain: { pauseSeconds: 3_600 },
        timeouts: { runSeconds: 900 },
      });
      assert.deepEqual([code, countKubelets(stack, bad)], ["CHECKS_FAILED", 1]);
    });
});
