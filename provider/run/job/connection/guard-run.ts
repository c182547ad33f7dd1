import { UpgradeError } from "../../../errors/upgrade-error";
import { startWait, type WaitSubject } from "../../../model/progress-event";
import { describeDuration, listed } from "../../../model/text";
import { createStatusReporter } from "../../../verify/wait-status";
import type { RunState } from "../run-state";
import { abortError } from "../stopping";
import { controlRequest, type Silence } from "./control-request";
import {
  guardEndpoint,
  guardObservations,
  guardPort,
  guardTalosctl,
  repeatAfterOutage,
} from "./guard-calls";
import { describeControlPlane } from "./known-nodes";
import { ConnectionMonitor, type Outage } from "./monitor";

export interface GuardedRun {
  /** Its reads never take a lost connection for a response. See `ConnectionMonitor`. */
  readonly run: RunState;
  /** Rejects if the run gives up: with CONNECTION_LOST, RUN_STOPPED, or NODE_NOT_BACK for the only control-plane node. */
  readonly lost: Promise<never>;
  /** Ends the monitoring, and returns the run's latest state with its unguarded ports. */
  readonly release: () => RunState;
}

/** `decorate` may replace the guarded run with a copy. */
export function guardRun(direct: RunState, decorate: (run: RunState) => RunState): GuardedRun {
  const { ports, manifestAccess: access } = direct;
  const monitor = new ConnectionMonitor({
    clock: ports.clock,
    control: controlRequest({ ...ports, controlPlane: () => describeControlPlane(run) }),
    ...outageHandlers(direct),
  });
  const run: RunState = decorate({
    ...direct,
    ports: {
      ...ports,
      talos: guardPort(monitor, "talos", ports.talos),
      kubernetes: guardPort(monitor, "kubernetes", ports.kubernetes),
      talosctl: guardTalosctl(monitor, ports.talosctl),
      clock: monitor.clock,
      connection: monitor,
    },
    record: { ...direct.record, flush: () => repeatAfterOutage(monitor, direct.record.flush) },
    observe: guardObservations(monitor, direct.observe),
    endpoints: direct.endpoints?.map((endpoint) => guardEndpoint(monitor, endpoint)),
    manifestAccess: access && {
      ...access,
      talos: guardPort(monitor, "talos", access.talos),
      kubernetes: guardPort(monitor, "kubernetes", access.kubernetes),
    },
  });
  const release = (): RunState => {
    monitor.close();
    const { snapshot, planned, plannedHop } = run;
    return { ...direct, snapshot, planned, plannedHop };
  };
  return { run, lost: monitor.lost, release };
}

const silences: Readonly<Record<Silence, string>> = {
  both: "neither a Talos endpoint nor the Kubernetes API responds",
  quorum:
    "the Kubernetes API does not respond, because control-plane nodes are down that this run has not rebooted",
  talos: "no Talos endpoint responds, although the Kubernetes API does",
  kubernetes:
    "the Kubernetes API does not respond, although Talos reports control-plane nodes as ready",
};

const wait: WaitSubject = { what: "the connection to the cluster" };

function outageHandlers(run: RunState) {
  const { ports, request, progress } = run;
  let shown: { readonly report: (reason: string) => void; readonly end: () => void } | undefined;
  const expectation = () => run.inFlight.reboots.find(({ expected }) => expected)?.expected;
  const onOutage = (outage: Outage): UpgradeError | undefined => {
    const expected = expectation();
    // A reboot of the only endpoint may take this long.
    if (outage.elapsedMs >= request.timeouts.nodeMs)
      return expected?.toError?.() ?? lostError(run, outage);
    if (expected !== undefined) return void expected.report();
    shown ??= {
      report: createStatusReporter(ports, wait, ports.clock.now()),
      end: startWait(ports.reporter, wait),
    };
    shown.report(silences[outage.silence]);
    // A node that has gone down is waited for, even after a request to stop.
    if (progress.nodes.inFlight.size > 0) return undefined;
    return abortError(run, "while the cluster did not respond");
  };
  const onRecovery = (elapsedMs: number): void => {
    if (shown === undefined) return;
    shown.end();
    shown = undefined;
    ports.reporter.info(
      `The cluster responds again after ${describeDuration(elapsedMs)}. That time counts against no node.`,
    );
  };
  return { onOutage, onRecovery };
}

function lostError(run: Pick<RunState, "inFlight">, outage: Outage): UpgradeError {
  const rebooting = run.inFlight.reboots;
  const values = {
    silence: silences[outage.silence],
    after: describeDuration(outage.elapsedMs),
    ...(outage.silence === "quorum" && { cause: "quorum" }),
    reboot: listed(rebooting.map(({ description }) => description)),
    node: listed(rebooting.map(({ node }) => node)),
  };
  return new UpgradeError("CONNECTION_LOST", { values });
}
