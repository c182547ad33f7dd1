import { kubernetesSuite } from "./kubernetes-suite";
import { openAccess } from "./kubernetes-under-test";
import { startRealKubernetes } from "./real-kubernetes";

kubernetesSuite("a real kube-apiserver on a real etcd", async () => {
  // The watch cache would keep compacted revisions for minutes.
  const real = await startRealKubernetes(["--watch-cache-sizes=configmaps#0"]);
  return {
    ...openAccess(real.kubeconfig),
    forgetChanges: async () => {
      for (const { gateway } of real.etcd.members.values())
        await gateway.compact((await gateway.status()).revision);
    },
    stop: real.stop,
  };
});
