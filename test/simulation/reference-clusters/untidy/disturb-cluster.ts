import { installCloudNativePg } from "../../../../simulator/cluster/add-ons/cloudnative-pg";
import { installObjects } from "../../../../simulator/cluster/add-ons/install-objects";
import { definitionObject } from "../../../../simulator/cluster/add-ons/stateful-operators";
import { armFault } from "../../../../simulator/cluster/faults";
import { internalsOf } from "../../../../simulator/cluster/internals";
import { operations } from "../../../../simulator/cluster/operations";
import { addOperator } from "../../../../simulator/cluster/reconcile";
import { actAs } from "../../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import type { Workload } from "../../scores/outages";
import { installReplicatedStorage } from "../../screens/home-lab";
import { bootsOf, disturbWorkloads } from "./disturb-workloads";
import { type Disturbance, minuteMs, type Pinned, running, type UntidyScenario } from "./scenario";
import { createSchedule, type Schedule } from "./schedule";

const pool = { apiVersion: "ceph.rook.io/v1", kind: "CephBlockPool" };
const backup = { apiVersion: "volsync.backube/v1alpha1", kind: "ReplicationSource" };

const poolStatus = (isDegraded: boolean) => ({ phase: isDegraded ? "Progressing" : "Ready" });
const backupStatus = (isRunning: boolean) => ({
  conditions: [{ type: "Synchronizing", status: isRunning ? "True" : "False" }],
});

const installPinned: Readonly<Record<Pinned, (sim: SimulatedCluster) => void>> = {
  "pod on a replicated volume": installReplicatedStorage,
  "database on local volumes": installCloudNativePg,
  "database on replicated volumes, next to a pinned pod": (sim) => {
    installReplicatedStorage(sim);
    installCloudNativePg(sim, { instances: 3, storage: "longhorn" });
  },
};

/** Installs the scenario's pinned workloads and disturbances, and returns when each is active. */
export function disturbCluster(
  sim: SimulatedCluster,
  { disturbances, pinned }: UntidyScenario,
  firstJobAt: number,
): readonly Schedule[] {
  if (pinned !== undefined) installPinned[pinned](sim);
  return disturbances.map((disturbance, index) => {
    const name = nameOf(index);
    const schedule = createSchedule(sim, feasible(disturbance), firstJobAt);
    const onChange = (act: (isOn: boolean) => void): void => {
      let wasOn = false;
      addOperator(sim, () => {
        if (schedule.isOn(bootsOf(sim)) === wasOn) return;
        const isOn = (wasOn = !wasOn);
        sim.clock.after(1, () => void actAs(sim, "operator", () => void act(isOn)));
      });
    };
    if (disturbance.who === "storage") onChange(addResource(sim, { ...pool, name }, poolStatus));
    else if (disturbance.who === "backup")
      onChange(addResource(sim, { ...backup, name }, backupStatus));
    else if (disturbance.who === "unchanged node") onChange(powerSwitch(sim));
    else if (disturbance.who === "another writer") onChange(proxyReverter(sim));
    else disturbWorkloads(sim, name, disturbance, schedule);
    return schedule;
  });
}

function nameOf(index: number): string {
  return `untidy-${index}`;
}

/** The longest backoff of a crashing container, and the time until pods leave a node that is down. */
const aftermathMs = 6 * minuteMs;

/** Whether one of the disturbances can explain that the workload is unavailable now. */
export function isDisturbed(
  { clock }: SimulatedCluster,
  workload: Workload,
  disturbances: readonly Disturbance[],
  schedules: readonly Schedule[],
): boolean {
  return disturbances.some(({ who, what }, index) => {
    if (schedules[index]?.wasOnSince(clock.now() - aftermathMs) !== true) return false;
    if (who === "storage" || who === "backup" || who === "another writer") return false;
    const affectsAll = who === "unchanged node" || what === "without room";
    return affectsAll || workload.name.startsWith(nameOf(index));
  });
}

/** No upgrade can finish if it is undone for good, or if a node keeps losing power. */
function feasible(disturbance: Disturbance): Disturbance {
  const { who, when } = disturbance;
  const isRecurring = when === "periodically" || when === "after every restart";
  const mustEnd = who === "unchanged node" || who === "another writer";
  return isRecurring && mustEnd ? { ...disturbance, when: "once" } : disturbance;
}

function addResource(
  sim: SimulatedCluster,
  { apiVersion, kind, name }: typeof pool & { name: string },
  statusOf: (isOn: boolean) => object,
): (isOn: boolean) => void {
  const { store } = internalsOf(sim);
  const metadata = { namespace: "default", name };
  if (store.peekAll(kind).length === 0) installObjects(sim, [definitionObject(apiVersion, kind)]);
  installObjects(sim, [{ apiVersion, kind, metadata, spec: {}, status: statusOf(false) }]);
  return (isOn) => {
    const live = store.peek(kind, "default", name);
    if (live !== undefined) store.write({ ...live, status: statusOf(isOn) });
  };
}

/** Switches off a worker that the current hop has not reached, if there is one. */
function powerSwitch(sim: SimulatedCluster): (isOn: boolean) => void {
  let switchOn: (() => void) | undefined;
  return (isOn) => {
    switchOn?.();
    const nodes = [...sim.nodes.values()];
    const isTalosHop = nodes.some((each) => each.running.talosVersion !== running.talosVersion);
    const cordoned = sim.log.filter(({ action }) => action === "cordon").at(-1)?.node;
    const node = nodes
      .filter(({ role, isUp, name }) => role === "worker" && isUp && name !== cordoned)
      .filter((each) => each.running.talosVersion === running.talosVersion)
      .findLast(({ kubelet }) => isTalosHop || kubelet.image.includes(running.kubernetesVersion));
    if (!isOn || node === undefined) return;
    switchOn = armFault(sim, { kind: "node-stays-down", node: node.name });
    void operations.reboot(sim, node, "default");
  };
}

/** GitOps puts kube-proxy's old image back, until someone updates the repository. */
function proxyReverter(sim: SimulatedCluster): (isOn: boolean) => void {
  const { store } = internalsOf(sim);
  const oldImage = `kube-proxy:v${running.kubernetesVersion}`;
  let replaced = oldImage;
  return (isOn) => {
    const live = store.peek("DaemonSet", "kube-system", "kube-proxy");
    if (live === undefined) return;
    const spec = JSON.stringify(live.spec);
    if (isOn) replaced = /kube-proxy:v[\d.]+/.exec(spec)?.[0] ?? oldImage;
    const next = isOn ? spec.replace(replaced, oldImage) : spec.replace(oldImage, replaced);
    if (next !== spec) store.update({ ...live, spec: JSON.parse(next) as unknown });
  };
}

/** The checks on the kinds that the cluster has. tuppr's users set neither a timeout nor `guardOnly`. */
export function healthChecksFor(
  sim: SimulatedCluster,
  { healthChecks = "none" }: UntidyScenario,
): readonly object[] {
  const isOfManual = healthChecks === "the manual's";
  const checks = [
    { ...pool, kind: "CephCluster", expr: 'status.ceph.health == "HEALTH_OK"' },
    { ...pool, expr: '!has(status.phase) || status.phase == "Ready"' },
    {
      apiVersion: "postgresql.cnpg.io/v1",
      kind: "Cluster",
      expr: "has(status.readyInstances) && status.readyInstances >= object.spec.instances",
    },
    {
      ...backup,
      expr: '!status.conditions.exists(c, c.type == "Synchronizing" && c.status == "True")',
      ...(isOfManual && { guardOnly: true }),
    },
  ];
  if (healthChecks === "none") return [];
  return checks.filter(({ kind }) => internalsOf(sim).store.peekAll(kind).length > 0);
}
