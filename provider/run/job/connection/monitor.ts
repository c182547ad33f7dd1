import { type Clock, timeOfDay } from "../../../ports";
import type { Connection } from "../../../ports/connection";
import type { Api, Silence } from "./control-request";
import { ObservedClock, tickMs } from "./observed-clock";

/** A time in which the control request fails. */
export interface Outage {
  readonly silence: Silence;
  /** Includes the outages that it has followed without a break of a minute. */
  readonly elapsedMs: number;
}

interface MonitorOptions {
  readonly clock: Clock;
  readonly control: (api: Api) => Promise<Silence | undefined>;
  /** Called after each failed control request. Returns the error with which the run gives up, if it does. */
  readonly onOutage: (outage: Outage) => Error | undefined;
  readonly onRecovery: (elapsedMs: number) => void;
}

const retryMs = 3_000;
/** A run that only waits, or only runs the user's checks, would otherwise not notice an outage. */
const maxIdleMs = 15_000;

/** After an outage, every wait gets at least this long. With shorter breaks, none would ever reach its deadline. */
const minBreakMs = 60_000;

const never = new Promise<never>(() => undefined);

/**
 * Finds out whether a silence is the cluster's or the connection's. During an outage the run stands still: its calls wait,
 * and so does its clock. If it gives up, they never return. The run's work then ends as in a killed process, so that it can
 * neither pass a check nor blame a node.
 */
export class ConnectionMonitor implements Connection {
  /** The run's clock. */
  readonly clock: Clock;
  /** Rejects when the run gives up. */
  readonly lost: Promise<never>;
  private readonly time: ObservedClock;
  private readonly controls = new Map<Api, Promise<void>>();
  private readonly silent = new Set<Api>();
  private outageCount = 0;
  /** The outages that have followed each other closely: their total length, and the end of the last. */
  private series = { totalMs: 0, endedAt: -Infinity };
  private respondedAt: number;
  private nextOutage = new AbortController();
  private readonly loss = new AbortController();
  private isClosed = false;

  constructor(private readonly options: MonitorOptions) {
    const { clock } = options;
    this.time = new ObservedClock(clock);
    this.respondedAt = clock.now();
    this.clock = {
      now: () => this.time.now(),
      timeOfDay: () => timeOfDay(clock),
      sleep: (ms) => this.unlessLost(() => clock.sleep(ms)),
      pace: clock.pace,
    };
    this.lost = new Promise((_resolve, reject) => {
      this.loss.signal.addEventListener("abort", () => reject(this.loss.signal.reason as Error));
    });
    void this.keepWatch();
  }

  outages(): number {
    this.time.awakeTime();
    return this.outageCount + this.time.sleeps;
  }

  confirm(api: Api = "kubernetes"): Promise<void> {
    const pending = this.controls.get(api) ?? this.awaitResponse(api);
    this.controls.set(api, pending);
    return pending;
  }

  noteResponse(): void {
    this.respondedAt = this.options.clock.now();
  }

  /** A signal that is aborted during an outage and by the next one, or only when the run gives up. */
  abortedBy(event: "outage" | "loss"): AbortSignal {
    return event === "outage" ? this.nextOutage.signal : this.loss.signal;
  }

  /** Once the run has given up, the work neither starts nor ends. */
  async unlessLost<T>(work: () => Promise<T>): Promise<T> {
    if (this.loss.signal.aborted) return never;
    try {
      return await work();
    } finally {
      if (this.loss.signal.aborted) await never;
    }
  }

  close(): void {
    this.isClosed = true;
  }

  private async keepWatch(): Promise<void> {
    while (!this.isClosed) {
      await this.clock.sleep(tickMs);
      this.time.awakeTime();
      const isIdle = this.options.clock.now() - this.respondedAt >= maxIdleMs;
      if (isIdle && !this.isClosed) void this.confirm();
    }
  }

  private async awaitResponse(api: Api): Promise<void> {
    const { clock, control, onOutage, onRecovery } = this.options;
    const since = this.time.awakeTime();
    const earlierMs = since - this.series.endedAt <= minBreakMs ? this.series.totalMs : 0;
    for (let silence = await control(api); silence !== undefined; silence = await control(api)) {
      if (this.isClosed || this.loss.signal.aborted) return never;
      this.beginOutage(api);
      const error = onOutage({ silence, elapsedMs: earlierMs + this.time.awakeTime() - since });
      if (error !== undefined) this.loss.abort(error);
      await clock.sleep(retryMs);
    }
    if (this.loss.signal.aborted) return never;
    this.controls.delete(api);
    this.noteResponse();
    if (!this.silent.delete(api) || this.silent.size > 0) return;
    this.time.resume();
    this.outageCount += 1;
    this.nextOutage = new AbortController();
    const endedAt = this.time.awakeTime();
    this.series = { totalMs: earlierMs + endedAt - since, endedAt };
    onRecovery(endedAt - since);
  }

  private beginOutage(api: Api): void {
    this.silent.add(api);
    this.time.pause();
    this.nextOutage.abort();
  }
}
