import { stringify } from "yaml";
import { defaultLease } from "../../provider/inputs/defaults";
import { journalKey } from "../../provider/ports/leases";
import { countedResources } from "../../provider/ports/object-counts";
import { type ScheduleSettings, workingDirectory } from "./schedule-settings";

export type ScheduleObjects = ReturnType<typeof scheduleObjects>;

/** The Kubernetes objects of a backup schedule. They contain no secrets. */
export function scheduleObjects(name: string, settings: ScheduleSettings) {
  const { namespace } = settings;
  const labels = {
    "app.kubernetes.io/name": "pulumi-talos-upgrade",
    "app.kubernetes.io/instance": name,
  };
  const metadata = { name, namespace, labels };
  // Cluster-scoped names must be unique across namespaces.
  const clusterWide = { name: `${namespace}-${name}`, labels };
  return {
    namespace: settings.createNamespace ? namespaceObject(namespace, labels) : undefined,
    talosServiceAccount: {
      apiVersion: "talos.dev/v1alpha1",
      kind: "ServiceAccount",
      metadata,
      spec: { roles: ["os:etcd:backup"] },
    },
    serviceAccount: {
      apiVersion: "v1" as const,
      kind: "ServiceAccount" as const,
      metadata: { ...metadata, annotations: settings.serviceAccountAnnotations },
      automountServiceAccountToken: false,
    },
    clusterRole: {
      apiVersion: "rbac.authorization.k8s.io/v1" as const,
      kind: "ClusterRole" as const,
      metadata: clusterWide,
      rules: rulesFor(settings),
    },
    clusterRoleBinding: {
      apiVersion: "rbac.authorization.k8s.io/v1" as const,
      kind: "ClusterRoleBinding" as const,
      metadata: clusterWide,
      roleRef: {
        apiGroup: "rbac.authorization.k8s.io",
        kind: "ClusterRole" as const,
        name: clusterWide.name,
      },
      subjects: [{ kind: "ServiceAccount", name, namespace }],
    },
    configMap: {
      apiVersion: "v1" as const,
      kind: "ConfigMap" as const,
      metadata,
      data: configOf(settings),
    },
    cronJob: cronJob(name, settings, metadata),
  };
}

type Labels = Readonly<Record<string, string>>;

function namespaceObject(name: string, labels: Labels) {
  const enforced = { ...labels, "pod-security.kubernetes.io/enforce": "restricted" };
  return {
    apiVersion: "v1" as const,
    kind: "Namespace" as const,
    metadata: { name, labels: enforced },
  };
}

const appsResources: readonly string[] = ["deployments", "daemonsets", "statefulsets"];

/** Every verification level needs the cluster's UID and versions; `read` also counts objects. */
function rulesFor({ proof, lease }: ScheduleSettings) {
  const upgradeLease = { ...defaultLease, ...lease };
  const always = [
    { apiGroups: [""], resources: ["namespaces"], resourceNames: ["kube-system"], verbs: ["get"] },
    { apiGroups: [""], resources: ["nodes"], verbs: ["list"] },
    // The Lease lists the backups that an unfinished upgrade may need. Earlier releases used a journal ConfigMap.
    {
      apiGroups: ["coordination.k8s.io"],
      resources: ["leases"],
      resourceNames: [upgradeLease.name],
      verbs: ["get"],
    },
    {
      apiGroups: [""],
      resources: ["configmaps"],
      resourceNames: [journalKey(upgradeLease).name],
      verbs: ["get"],
    },
  ];
  if (proof === "checksum") return always;
  const core = countedResources.filter((resource) => !appsResources.includes(resource));
  const apps = countedResources.filter((resource) => appsResources.includes(resource));
  return [
    ...always,
    { apiGroups: [""], resources: core, verbs: ["list"] },
    { apiGroups: ["apps"], resources: apps, verbs: ["list"] },
  ];
}

function configOf({ backup, clusterName, lease, deadlineSeconds }: ScheduleSettings) {
  return {
    "backup.yaml": stringify({
      talosconfigPath: `${talosDirectory}/config`,
      inCluster: true,
      ...(clusterName === undefined ? {} : { clusterName }),
      ...(lease === undefined ? {} : { lease }),
      // The other half is for verification, encryption and upload.
      timeouts: { backupSeconds: Math.floor(deadlineSeconds / 2) },
      backup,
    }),
  };
}

function cronJob(name: string, settings: ScheduleSettings, metadata: { readonly labels: Labels }) {
  return {
    apiVersion: "batch/v1" as const,
    kind: "CronJob" as const,
    metadata,
    spec: {
      schedule: settings.schedule,
      ...(settings.timeZone === undefined ? {} : { timeZone: settings.timeZone }),
      // Two backups at once would load the same etcd members.
      concurrencyPolicy: "Forbid",
      startingDeadlineSeconds: 600,
      successfulJobsHistoryLimit: 3,
      failedJobsHistoryLimit: 3,
      jobTemplate: {
        metadata: { labels: metadata.labels },
        spec: {
          backoffLimit: 2,
          activeDeadlineSeconds: settings.deadlineSeconds,
          template: {
            metadata: { labels: metadata.labels },
            spec: backupPod(name, settings, `${configDirectory}/backup.yaml`),
          },
        },
      },
    },
  };
}

/** Where Talos clients find their configuration in a pod (Talos v1.13.0, constants.go: ServiceAccountMountPath). */
export const talosDirectory = "/var/run/secrets/talos.dev";

const configDirectory = "/etc/pulumi-talos-upgrade";

/** UID of `node` in the official Node.js images. */
const user = 1000;

/** Meets the `restricted` Pod Security Standard, with a read-only root filesystem. */
export function backupPod(name: string, settings: ScheduleSettings, configPath: string) {
  return {
    restartPolicy: "Never",
    serviceAccountName: name,
    automountServiceAccountToken: true,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: user,
      runAsGroup: user,
      fsGroup: user,
      seccompProfile: { type: "RuntimeDefault" },
    },
    ...(settings.tolerateControlPlane ? { tolerations: [controlPlaneToleration] } : {}),
    containers: [container(settings, configPath)],
    volumes: [
      // Talos writes this Secret (v1.13.0, kubeaccess/serviceaccount/crd_controller.go).
      { name: "talos", secret: { secretName: name, defaultMode: 0o440 } },
      { name: "config", configMap: { name, defaultMode: 0o444 } },
      { name: "working", ...workingVolume(settings) },
    ],
  };
}

const controlPlaneToleration = {
  key: "node-role.kubernetes.io/control-plane",
  operator: "Exists",
  effect: "NoSchedule",
};

function container(settings: ScheduleSettings, configPath: string) {
  return {
    name: "backup",
    image: settings.image,
    args: ["--config", configPath],
    env: [
      // The root is read-only; /tmp is on the working volume.
      { name: "HOME", value: "/tmp" },
      { name: "TMPDIR", value: "/tmp" },
      ...credentials(settings.credentialsSecret),
    ],
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      runAsNonRoot: true,
      capabilities: { drop: ["ALL"] },
    },
    resources: {
      requests: { cpu: "100m", memory: "256Mi" },
      limits: { memory: "512Mi" },
    },
    volumeMounts: [
      { name: "talos", mountPath: talosDirectory, readOnly: true },
      { name: "config", mountPath: configDirectory, readOnly: true },
      { name: "working", mountPath: workingDirectory, subPath: "work" },
      { name: "working", mountPath: "/tmp", subPath: "tmp" },
    ],
  };
}

function credentials(secret: string | undefined) {
  if (secret === undefined) return [];
  const variable = (name: string, more: object = {}) => ({
    name,
    valueFrom: { secretKeyRef: { name: secret, key: name, ...more } },
  });
  return [
    variable("AWS_ACCESS_KEY_ID"),
    variable("AWS_SECRET_ACCESS_KEY"),
    variable("AWS_SESSION_TOKEN", { optional: true }),
  ];
}

function workingVolume({ workingSpace, workingStorageClass }: ScheduleSettings) {
  if (workingStorageClass === undefined) return { emptyDir: { sizeLimit: workingSpace } };
  const spec = {
    accessModes: ["ReadWriteOnce"],
    storageClassName: workingStorageClass,
    resources: { requests: { storage: workingSpace } },
  };
  return { ephemeral: { volumeClaimTemplate: { spec } } };
}
