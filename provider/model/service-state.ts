import type { ExtensionService } from "./inventory";

/** A service as Talos lists it. */
interface Service {
  readonly state: string;
  readonly events: { readonly events: readonly ServiceEvent[] } | undefined;
}

interface ServiceEvent {
  readonly msg: string;
  readonly ts: { readonly seconds: bigint } | undefined;
}

interface Crash {
  readonly at: number;
  /** How long the service had been running. Infinite if Talos no longer has the event of its start. */
  readonly runMs: number;
}

/** Many services fail at once until the network is up, which should not delay the node. */
const minSettleMs = 30_000;
/** Longer than the minute after which Tailscale gives up (siderolabs/talos#8703). */
const singleCrashSettleMs = 120_000;
/** A run of this length ends a series of crashes. */
const steadyServiceMs = 600_000;
const crashesInLoop = 3;

/**
 * A service that has crashed is `Waiting` for five seconds, and then `Running` again (v1.13.9
 * internal/app/machined/pkg/system/runner/restart/restart.go). So only its events show a crash loop.
 */
export function serviceState(service: Service, now: number): ExtensionService["state"] {
  const { state, events } = service;
  if (state === "Finished" || state === "Skipped") return "finished";
  if (state !== "Running") {
    const message = events?.events.at(-1)?.msg ?? "";
    return /^Runner .* exited without error/.test(message) ? "finished" : "down";
  }
  const crashes = lastSeries(service);
  const last = crashes.at(-1);
  if (last === undefined) return "running";
  const maxSettleMs = crashes.length === 1 ? singleCrashSettleMs : steadyServiceMs;
  const settleMs = Math.min(Math.max(2 * last.runMs, minSettleMs), maxSettleMs);
  if (now - last.at >= settleMs) return "running";
  return crashes.length >= crashesInLoop ? "down" : "restarted";
}

/** The latest crashes, between which the service has never run steadily. */
function lastSeries({ events }: Service): readonly Crash[] {
  let series: Crash[] = [];
  let startedAt = -Infinity;
  for (const { msg, ts } of events?.events ?? []) {
    if (ts === undefined) continue;
    const at = Number(ts.seconds) * 1_000;
    if (/^Error running .* going to restart/.test(msg)) {
      const runMs = at - startedAt;
      // Failures during the boot say nothing about a crash that comes much later.
      const isUnrelated =
        runMs > singleCrashSettleMs && series.every((each) => each.runMs < minSettleMs);
      if (runMs >= steadyServiceMs || isUnrelated) series = [];
      series.push({ at, runMs });
    }
    startedAt = at;
  }
  return series;
}
