import { createRequire } from "node:module";
import type * as Kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import type * as Objects from "./backup-schedule/schedule-objects";
import type * as Settings from "./backup-schedule/schedule-settings";
import type { EtcdBackupScheduleArgs } from "./backup-schedule/schedule-settings";

export type { EtcdBackupScheduleArgs, ScheduledStore } from "./backup-schedule/schedule-settings";

/**
 * Scheduled etcd backups, taken by a CronJob in the cluster. Requires `@pulumi/kubernetes`, and on every control-plane
 * node `machine.features.kubernetesTalosAPIAccess` with the os:etcd:backup role and the namespace. Build the image from
 * this project's Dockerfile (see docs/backups.md). Throws INPUTS_WRONG with all validation errors before it declares
 * any resource.
 */
export class EtcdBackupSchedule extends pulumi.ComponentResource {
  /** Namespace of all objects. */
  public readonly namespace: string;
  /** Name of the CronJob, of both service accounts and of the Secret that Talos writes. */
  public readonly objectName: string;

  constructor(name: string, args: EtcdBackupScheduleArgs, opts?: pulumi.ComponentResourceOptions) {
    const { maxClusterNameLength, readScheduleSettings, scheduleObjects } = loadSchedule();
    const read = readScheduleSettings(name, args);
    const settings = {
      ...read,
      clusterName: read.clusterName ?? nameOfStack(maxClusterNameLength),
    };
    super("talos:index:EtcdBackupSchedule", name, {}, opts);
    const objects = scheduleObjects(name, settings);
    const kubernetes = loadKubernetes();
    const namespace =
      objects.namespace && new kubernetes.core.v1.Namespace(name, objects.namespace, within(this));
    const child = within(this, namespace ? [namespace] : []);
    const account = new kubernetes.core.v1.ServiceAccount(name, objects.serviceAccount, child);
    const role = new kubernetes.rbac.v1.ClusterRole(name, objects.clusterRole, child);
    const needed = [
      account,
      role,
      new kubernetes.apiextensions.CustomResource(name, objects.talosServiceAccount, child),
      new kubernetes.rbac.v1.ClusterRoleBinding(name, objects.clusterRoleBinding, child),
      new kubernetes.core.v1.ConfigMap(name, objects.configMap, child),
    ];
    new kubernetes.batch.v1.CronJob(name, objects.cronJob, within(this, needed));
    this.namespace = settings.namespace;
    this.objectName = name;
    this.registerOutputs({});
  }
}

/** Stacks of different projects often have the same name. */
function nameOfStack(maxLength: number): string {
  return `${pulumi.getProject()}-${pulumi.getStack()}`.slice(0, maxLength);
}

function within(parent: pulumi.Resource, dependsOn: pulumi.Resource[] = []) {
  return { parent, dependsOn };
}

// Loaded only here, so that programs without a schedule do not load zod and yaml.
function loadSchedule(): typeof Objects & typeof Settings {
  const load = createRequire(__filename);
  return {
    ...(load("./backup-schedule/schedule-objects") as typeof Objects),
    ...(load("./backup-schedule/schedule-settings") as typeof Settings),
  };
}

// Loaded only here, because it is an optional peer dependency.
function loadKubernetes(): typeof Kubernetes {
  return createRequire(__filename)("@pulumi/kubernetes") as typeof Kubernetes;
}
