/** What a run asks and tells outside of the cluster, because the user wants it to. */
export interface External {
  /** Runs a program without a shell, with few variables beside those given. However it ended is a value. */
  run(program: OutsideProgram): Promise<ProgramEnd>;
  /**
   * Why `run` would not find the program of a command, with where it looks: a clause without full stop. Undefined
   * where it would.
   */
  problemWithProgram(command: readonly string[], directory: string): Promise<string | undefined>;
  /** Sends a request. Any status is an answer; throws PortError where there is none. */
  send(request: OutsideRequest): Promise<OutsideResponse>;
}

export interface OutsideProgram {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
  /** Receives each line that it prints, redacted. */
  readonly onLine?: (line: string) => void;
  /** What is to be removed should we be killed meanwhile. */
  readonly secretsFolder?: string;
}

export interface ProgramEnd {
  /** 0 alone is success. Undefined where it was ended, or not started. */
  readonly exitCode: number | undefined;
  /** How it ended and its last words, for people; nothing in it looks like a secret. */
  readonly outcome: string;
}

export interface OutsideRequest {
  readonly method: "GET" | "POST" | "DELETE";
  /** A user and a password in it become a header. */
  readonly url: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly deadlineMs: number;
}

export interface OutsideResponse {
  readonly status: number;
  readonly text: string;
}

/**
 * Why a run is asked to stop. `stop-requested` comes through the cluster, `lease-lost` means that another run has
 * the lease.
 */
export type StopCause =
  "cancelled" | "stop-requested" | "engine-gone" | "deadline" | "window-closed" | "lease-lost";

export interface StopReason {
  readonly cause: StopCause;
  /** A sentence without full stop, for people, with the person who asked where that is known. */
  readonly reason: string;
}

/**
 * Whether a run is asked to stop. It then begins no new change, brings what it has begun to a safe state, and tells
 * where it stopped. The first request counts, but a lost lease counts always: another run may be at work.
 */
export interface Stopping {
  reason(): StopReason | undefined;
  ask(request: StopReason): void;
  /** Aborted by every request but those of a deadline and of a window, which let what is under way take its time. */
  readonly signal: AbortSignal;
}
