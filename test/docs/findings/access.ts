import { findBackups } from "../../../provider/backup/archive/find-backups";
import { oldBackupFindings } from "../../../provider/backup/archive/old-backups";
import { checkJobBackup } from "../../../provider/backup/directory/persistent-directory";
import { clusterKeyFindings } from "../../../provider/backup/missing-key";
import { userKeyFindings } from "../../../provider/backup/user-key";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { ReadTalosconfig } from "../../../provider/lifecycle/connect/read-access";
import { workerEndpointFindings } from "../../../provider/lifecycle/connect/worker-endpoints";
import { endpointFinding } from "../../../provider/lifecycle/engine/check-credentials";
import { backupFindings } from "../../../provider/lifecycle/engine/precautions";
import { unusableTalosctl } from "../../../provider/lifecycle/engine/preflight-upgrade";
import { unpinnedContext } from "../../../provider/lifecycle/engine/unpinned-context";
import { credentialFindings } from "../../../provider/preflight/credential-findings";
import { buildCapacity, buildPlacedPod, now } from "../../support/preflight-cluster";
import { backupDir, disk, put, workstation } from "../../unit/provider/backup/stored-backups";
import { inputContext } from "../../unit/provider/inputs/minimal-inputs";
import {
  configured,
  plan,
  preflight,
  request,
  requestWith,
  type Samples,
  snapshot,
  worker,
} from "./sample";

const dayMs = 86_400_000;
const ciJob = {
  ...disk(0),
  ...workstation,
  inputContext: () => ({ ...inputContext, environment: { CI: "true" } }),
};
const inBucket = requestWith({ backup: { stores: [{ kind: "s3", bucket: "backups" }] } });
const withKubeconfig = { request: requestWith({ kubeconfigPath: "kubeconfig" }), snapshot, now };
const ownPod = buildPlacedPod("pulumi-0");

function failedRead(what: string, finding: string) {
  const failure = { kind: "unreachable", reason: "deadline exceeded" } as const;
  return preflight({ unread: [{ what, node: undefined, ...failure, finds: [finding] }] });
}

function runningImage(image: string) {
  return [buildPlacedPod("controller", { images: [image] })];
}

export const accessSamples: Samples = {
  "backup-key-needed": () =>
    userKeyFindings(requestWith({ backup: { directory: "/mnt/backups" } }), ciJob),
  "backup-location-needed": () => checkJobBackup(requestWith({}), plan, ciJob),
  "backup-only-local": () => backupFindings(requestWith({}), { kind: "plan", plan }, workstation),
  "backup-planned": () => backupFindings(inBucket, { kind: "plan", plan }, workstation),
  "certificate-expires": () =>
    preflight({ access: { roles: ["os:admin"], expiresAt: now + 60_000 } }),
  "cluster-key-missing": () => clusterKeyFindings(inBucket, "machine: {}", ciJob),
  "context-needed": () => {
    const text = "{ context: test, contexts: { test: {}, production: {} } }";
    const talosconfig = { text, access: { context: "test" } } as ReadTalosconfig;
    return unpinnedContext({ request, talosconfig, storedUid: undefined, plan });
  },
  "kubeconfig-expires": () =>
    credentialFindings({ ...withKubeconfig, expiry: { kubeconfig: now + 12 * dayMs } }),
  "kubeconfig-rejected": () =>
    credentialFindings({ ...withKubeconfig, expiry: {}, isKubeconfigRejected: true }),
  "kubernetes-endpoint-down": () => [endpointFinding("https://10.5.0.2:6443")],
  "kubernetes-out-of-talosctls-reach": () =>
    preflight({ unreachedByTalosctl: "getaddrinfo ENOTFOUND cluster.example.org" }),
  "not-rehearsed": () => failedRead("the admission webhooks", "webhook-blocks-upgrade"),
  "old-backups": async () => {
    const ports = disk(0);
    const cluster = { name: "demo", uid: snapshot.clusterUid };
    await put(ports.files, "demo-1", { cluster, encryption: "none" });
    const settings = { ...request, backupDirectory: backupDir };
    const found = await findBackups(ports, { request: settings, cluster });
    const backups = { request: settings, clusterUid: cluster.uid, found, isRunUnfinished: false };
    return oldBackupFindings(backups, ports.files);
  },
  "permission-missing": () =>
    preflight({ denied: [{ verb: "patch", group: "", resource: "nodes", namespace: "" }] }),
  "role-too-weak": () =>
    preflight({ access: { roles: ["os:reader"], expiresAt: now + 300 * dayMs } }),
  "run-maybe-on-own-node": () =>
    preflight({ pods: [ownPod], ownPod: { ...ownPod, uid: undefined } }),
  "run-on-own-node": () => preflight({ pods: [ownPod], ownPod }),
  "safety-unverified": () => failedRead("the pods", "local-data"),
  "talosctl-unusable": () => {
    const values = { wanted: "1.13", looked: "PATH", seen: "none", download: "" };
    return [unusableTalosctl(new UpgradeError("TALOSCTL_MISSING", { values }), { request, plan })];
  },
  "worker-endpoint": () => workerEndpointFindings({ workers: ["10.5.1.2"], others: ["10.5.0.2"] }),
};

export const upgraderSamples: Samples = {
  "managed-by-cluster-api": () => {
    const annotations = { "cluster.x-k8s.io/cluster-name": "demo" };
    return preflight({
      capacities: snapshot.nodes.map(({ name }) => buildCapacity(name, { annotations })),
    });
  },
  "managed-by-omni": () =>
    preflight({ snapshot: configured(worker, { documentKinds: ["SideroLinkConfig"] }) }),
  "managed-by-tuppr": () =>
    preflight({
      customResources: ["talosupgrades.tuppr.home-operations.com"],
      pods: runningImage("ghcr.io/home-operations/tuppr:0.1.0"),
    }),
  "managed-by-upgrade-plan": () => {
    const selector = requestWith({ brokenPods: "kubernetes.io/hostname" }).brokenPods;
    const plans = [{ namespace: "system-upgrade", name: "talos", selector, hash: "new" }];
    return preflight({
      upgraders: { plans, adminAccounts: [], isTupprSuspended: false },
      pods: runningImage("rancher/system-upgrade-controller:v0.16.0"),
    });
  },
  "manages-other-clusters": () => preflight({ customResources: ["clusters.cluster.x-k8s.io"] }),
  "talos-admin-in-cluster": () => {
    const adminAccounts = [{ namespace: "ops", name: "maintenance" }];
    return preflight({ upgraders: { plans: [], adminAccounts, isTupprSuspended: false } });
  },
};
