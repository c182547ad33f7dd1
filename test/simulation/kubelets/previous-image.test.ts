import assert from "node:assert/strict";
import { injectConfiguration } from "../../../simulator/cluster/defects/configuration-defects";
import { armFault } from "../../../simulator/cluster/faults";
import { withField } from "../../../simulator/cluster/machine-configuration/layout";
import { programComponents } from "../../../simulator/cluster/node/component-programs";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { hourMs, type KubeletStack, kubeletStack, old, patch } from "./kubelet-stack";

const repository = "ghcr.io/siderolabs/kubelet";
const digest = `sha256:${"a".repeat(64)}`;
const request = { kubernetesVersion: patch, rollbackOnFailure: true };

function configure({ sim, nodes }: KubeletStack, image: string): void {
  injectConfiguration(sim, nodes, (yaml) =>
    withField(yaml, ["machine", "kubelet", "image"], image),
  );
}

/** The kubelet image that a run has configured last. */
function lastImage(stack: KubeletStack): string | undefined {
  const details = stack.logged("apply-configuration").map(({ detail }) => detail);
  return [...details.join(" ").matchAll(/[\w./-]+\/kubelet[:@][\w.:@-]+/g)].at(-1)?.[0];
}

describe("the rollback of a kubelet", () => {
  for (const image of [`${repository}:v${old}-slim`, `${repository}:v${old}-fat@${digest}`])
    it(`restores ${image.slice(repository.length, 50)}`, async () => {
      const stack = await kubeletStack({ controlPlanes: 1, workers: 2 });
      configure(stack, image);
      programComponents(stack.sim, (start) =>
        start.image.includes(`/kubelet:v${patch}`) ? 0 : Infinity,
      );
      const { code, text } = await stack.up(request);
      assert.deepEqual([code, lastImage(stack)], ["ROLLED_BACK", image], text);
    });

  it("restores an image whose tag names another version than its kubelet reports", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 2 });
    const image = `${repository}:v1.34.1`;
    configure(stack, image);
    stack.breakPods();
    stack.onApplied("kubelet", "1.34.1", 1, (node) =>
      armFault(stack.sim, { kind: "kubelet-other-version", node, version: old }),
    );
    const { code, text } = await stack.up(request);
    assert.deepEqual([code, lastImage(stack)], ["ROLLED_BACK", image], text);
  });

  it("restores the image from before the upgrade, after a job in which the new one reported a third version", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 2 });
    const image = `${repository}:v${old}@${digest}`;
    configure(stack, image);
    let clearFault = (): void => undefined;
    stack.onApplied("kubelet", patch, 1, (node) => {
      clearFault = armFault(stack.sim, { kind: "kubelet-other-version", node, version: "1.34.1" });
      stack.kill();
    });
    assert.equal((await stack.up(request)).code, "killed");
    await stack.wait(hourMs);
    stack.onApplied("kubelet", old, 1, clearFault);
    const { code, text } = await stack.up(request);
    assert.deepEqual([code, lastImage(stack)], ["ROLLED_BACK", image], text);
  });

  it("of a fixed release restores the image that the operator has set since the first failure", async () => {
    const stack = await kubeletStack({ controlPlanes: 1, workers: 2 });
    const [image, fixed] = [`${repository}:v${old}@${digest}`, "1.34.4"];
    const isOld = (start: { readonly image: string }): boolean => start.image.includes(old);
    programComponents(stack.sim, (start) =>
      start.component !== "kubelet" || isOld(start) ? Infinity : 0,
    );
    await stack.up({ ...request, rollbackOnFailure: false });
    const [{ node = "" } = assert.fail()] = stack.applied("kubelet", patch);
    patchImages(stack.sim, stack.node(node), JSON.stringify({ machine: { kubelet: { image } } }));
    await stack.wait(hourMs);
    const { code, text } = await stack.up({ ...request, kubernetesVersion: fixed });
    assert.deepEqual([code, lastImage(stack)], ["ROLLED_BACK", image], text);
  });
});
