import { imageAt } from "../../../model/changes/kubernetes-images";
import type { Version } from "../../../model/version";
import { requireControlPlaneNode, type RunState } from "../../job/run-state";
import { pullsAtOnce } from "../../cluster/images/pull-image";
import { requestLimiter } from "../../../ports/requests";

/**
 * Lets the nodes pull the new kube-proxy while `work` runs. Its rollout stops a node's old pod first, so the node would
 * have no kube-proxy for as long as the pull takes. A pull that fails or outlasts `work` is left to the kubelet.
 */
export async function pullingKubeProxy(
  run: RunState,
  version: Version,
  work: () => Promise<void>,
): Promise<void> {
  const cancellation = new AbortController();
  const signal = AbortSignal.any([cancellation.signal, run.stopping.signal]);
  const options = { namespace: "cri", deadlineMs: run.request.timeouts.nodeMs, signal } as const;
  const image = imageAt(requireControlPlaneNode(run), "kube-proxy", version);
  const outdated = run.snapshot.kubeProxy.filter((proxy) => proxy.version !== version);
  const hosts = new Set(outdated.map(({ node }) => node));
  const pull = async (address: string): Promise<void> => {
    if (!signal.aborted) await run.ports.talosctl.pullImage(address, image, options);
  };
  const limit = requestLimiter(pullsAtOnce);
  const nodes = run.snapshot.nodes.filter(({ name }) => hosts.has(name));
  const pulls = Promise.allSettled(nodes.map(({ address }) => limit(() => pull(address))));
  try {
    await work();
  } finally {
    cancellation.abort();
    await pulls;
  }
}
