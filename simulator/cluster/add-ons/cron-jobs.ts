import { timestampOf } from "../clocks";
import { internalsOf } from "../internals";
import { ownedBy } from "../kubernetes/owners";
import { behaviorAnnotations } from "../kubernetes/pod-behavior";
import { hasCondition, referenceTo } from "../kubernetes/read-objects";
import type { KubernetesObject } from "../object-store";
import { addOperator } from "../reconcile";
import type { SimulatedCluster } from "../types";
import { installObjects, pauseImage } from "./install-objects";

export interface CronJobsOptions {
  /** How many CronJobs there are. 2 by default. */
  readonly count?: number;
  /** 5 by default. */
  readonly everyMinutes?: number;
  /** How long each Job runs. 60 by default. */
  readonly runSeconds?: number;
  /** How many Jobs each CronJob starts at most. 30 by default. */
  readonly runs?: number;
}

const namespace = "batch";

/** The default `successfulJobsHistoryLimit`. */
const historyLimit = 3;

/**
 * Installs CronJobs with `concurrencyPolicy: Forbid`, each with a running Job. They set no timer: a Job that is due
 * starts with the next change in the cluster, such as the renewal of a Lease.
 */
export function installCronJobs(sim: SimulatedCluster, options: CronJobsOptions = {}): void {
  const { count = 2, everyMinutes = 5, runSeconds = 60, runs = 30 } = options;
  const { store } = internalsOf(sim);
  const names = Array.from({ length: count }, (_, index) => `report-${String(index + 1)}`);
  const schedules = names.map((name) => ({ name, dueAt: 0, started: 0 }));
  addOperator(sim, () => {
    const now = sim.clock.now();
    for (const schedule of schedules) {
      const cronJob = store.peek("CronJob", namespace, schedule.name);
      if (cronJob === undefined || now < schedule.dueAt || schedule.started >= runs) continue;
      const jobs = ownedBy(store.peekAll("Job", namespace), cronJob);
      if (!jobs.every((job) => hasCondition(job, "Complete"))) continue;
      for (const { metadata } of jobs.slice(0, -historyLimit))
        store.delete("Job", namespace, metadata.name);
      schedule.started += 1;
      schedule.dueAt = now - (now % (everyMinutes * 60_000)) + everyMinutes * 60_000;
      startJob(sim, cronJob, `${schedule.name}-${String(schedule.started)}`);
    }
  });
  const template = {
    metadata: { annotations: behaviorAnnotations({ runSeconds }) },
    spec: { restartPolicy: "Never", containers: [{ name: "report", image: pauseImage }] },
  };
  const spec = {
    schedule: `*/${String(everyMinutes)} * * * *`,
    concurrencyPolicy: "Forbid",
    jobTemplate: { spec: { template } },
  };
  installObjects(
    sim,
    names.map((name) => ({
      apiVersion: "batch/v1",
      kind: "CronJob",
      metadata: { name, namespace },
      spec,
    })),
  );
}

function startJob(sim: SimulatedCluster, cronJob: KubernetesObject, name: string): void {
  const { store } = internalsOf(sim);
  store.create({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, namespace, ownerReferences: [referenceTo(cronJob)] },
    spec: (cronJob.spec as { jobTemplate: { spec: object } }).jobTemplate.spec,
  });
  store.write({ ...cronJob, status: { lastScheduleTime: timestampOf(sim) } });
}
