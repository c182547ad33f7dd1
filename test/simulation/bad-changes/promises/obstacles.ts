import { minuteMs } from "../applications";
import type { Properties } from "../../../../provider/lifecycle/engine/properties";
import type { Row } from "./row";
import type { OpenRow, Job } from "./open-row";
import { pauseAnnotation } from "../../../../provider/state/pause";

interface Obstacle {
  /** What the job's request gets. */
  readonly settings?: Properties;
  readonly begin?: () => void;
  readonly end?: () => void;
}

const obstacles: Readonly<Record<Row["obstacle"], (open: OpenRow) => Obstacle>> = {
  none: () => ({}),
  "closing window": ({ stack, row }) => {
    const closesAt = new Date(stack.clock.now() + row.obstacleMinutes * minuteMs);
    const end = closesAt.toISOString().slice(11, 16);
    // The simulation starts on a Thursday at midnight.
    const maintenanceWindows = [{ days: ["thu"], start: "00:00", end, timeZone: "UTC" }];
    return { settings: { maintenanceWindows, onClosedWindow: "wait" } };
  },
  runSeconds: ({ row }) => ({ settings: { timeouts: { runSeconds: row.obstacleMinutes * 60 } } }),
  pause: (open) => ({
    begin: () => setPause(open, "an incident"),
    end: () => setPause(open, undefined),
  }),
  "failing talosctl": (open) => failing(open, () => true),
  "failing upgrade-k8s": (open) => failing(open, (command) => command === "upgradeKubernetes"),
};

function failing({ talosctl }: OpenRow, selects: (command: string) => boolean): Obstacle {
  return {
    begin: () => (talosctl.fails = selects),
    end: () => (talosctl.fails = () => false),
  };
}

function setPause({ stack: { store } }: OpenRow, reason: string | undefined): void {
  const lease = store.get("Lease", "kube-system", "pulumi-talos-upgrade");
  if (lease === undefined) return;
  const { [pauseAnnotation]: _pause, ...others } = lease.metadata.annotations ?? {};
  const annotations = reason === undefined ? others : { ...others, [pauseAnnotation]: reason };
  store.update({ ...lease, metadata: { ...lease.metadata, annotations } });
}

/** Runs the first job with the row's obstacle. If that may have kept it from finishing, returns the next job instead. */
export async function runPastObstacle(open: OpenRow, request: Properties): Promise<Job> {
  const { row, stack } = open;
  const { settings, begin, end } = obstacles[row.obstacle](open);
  const afterMs = row.obstacleMinutes * minuteMs;
  const timer = stack.clock.after(afterMs, () => begin?.());
  const job = await open.runJob({ ...request, ...settings });
  timer.cancel();
  end?.();
  if (row.obstacle === "none") return job;
  const isHindered =
    job.code === "RUN_STOPPED" ||
    job.failedCommands.length > 0 ||
    (row.obstacle === "pause" && job.tookMs >= afterMs);
  if (!job.hasSucceeded && !isHindered) return job;
  await stack.wait(60 * minuteMs);
  const next = await open.runJob(request);
  // Without an API server, a job cannot read the stored failure, so the operator needs the earlier job's error.
  return next.code === "CLUSTER_UNREACHABLE" ? job : next;
}
