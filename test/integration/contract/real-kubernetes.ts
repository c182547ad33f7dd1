import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "../../../provider/adapters/system/clock";
import { renderKubeconfig } from "../../../simulator/pki/access";
import { createCertificateAuthority } from "../../../simulator/pki/certificate-authority";
import { startRealEtcd } from "../../../simulator/processes/real-etcd";
import { startRealKubeApiserver } from "../../../simulator/processes/real-kube-apiserver";
import { scaledClock } from "../../../simulator/cluster/clocks";
import { findEtcd, findKubeApiserver } from "../../../scripts/find-tools";

/** Starts a kube-apiserver with additional flags on a single-member etcd. */
export async function startRealKubernetes(flags: readonly string[] = []) {
  const directory = await mkdtemp(join(tmpdir(), "real-kubernetes-"));
  const clock = scaledClock(1);
  const etcd = await startRealEtcd({
    program: await findEtcd(),
    directory: join(directory, "etcd"),
    names: ["only"],
    clock,
  });
  const { identity, kubeconfigFor } = await createAccess();
  const apiserver = await startRealKubeApiserver({
    program: await findKubeApiserver(),
    directory: join(directory, "kube-apiserver"),
    etcdUrls: [...etcd.members.values()].map(({ clientUrl }) => clientUrl),
    identity,
    clock,
    flags,
  });
  return {
    kubeconfig: kubeconfigFor(apiserver.server),
    etcd,
    identity,
    stop: async () => {
      await apiserver.process.kill();
      await etcd.stop();
      clock.close();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

/** Keys for an API server on loopback, and a kubeconfig for its administrator. */
async function createAccess() {
  const hour = 3_600_000;
  const now = systemClock.now();
  const validity = { notBefore: new Date(now - hour), notAfter: new Date(now + 24 * hour) };
  const authority = await createCertificateAuthority("kubernetes", validity);
  const names = { dnsNames: ["localhost"], addresses: ["127.0.0.1"] };
  const { certificate, privateKey } = await authority.issueServer(names, validity);
  const subject = { commonName: "admin", organizations: ["system:masters"] };
  const client = await authority.issueClient(subject, validity);
  return {
    identity: { authority: authority.certificate, certificate, privateKey },
    kubeconfigFor: (server: string) =>
      renderKubeconfig({
        clusterName: "contract",
        server,
        authority: authority.certificate,
        client,
      }),
  };
}
