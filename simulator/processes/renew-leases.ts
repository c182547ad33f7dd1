import type { SimulatedClock } from "../cluster/clocks";
import { type LeaseSetting, nodeLeaseObjects } from "../kubernetes-api/kubelet-leases";
import type { ApiClient } from "./api-client";
import { collectionOf } from "./mirror-objects";

/** Renews the kubelets' leases every real second, but at most 20 per second. Returns a stop function. */
export function renewLeases(
  setting: LeaseSetting,
  api: ApiClient,
  clock: SimulatedClock,
): () => void {
  let isStopped = false;
  const renew = async (): Promise<void> => {
    for (const lease of nodeLeaseObjects(setting)) {
      const { name, namespace } = lease.metadata;
      const { resourceVersion: _version, ...metadata } = lease.metadata;
      await api.send({
        method: "PATCH",
        path: `${collectionOf("Lease", namespace) ?? ""}/${name}?fieldManager=kubelet&force=true`,
        contentType: "application/apply-patch+yaml",
        body: { ...lease, metadata },
      });
    }
  };
  const again = (): void => {
    if (isStopped) return;
    void renew()
      .catch(() => undefined)
      .then(() => clock.after(Math.max(1_000, setting.sim.nodes.size * 50), again));
  };
  again();
  return () => {
    isStopped = true;
  };
}
