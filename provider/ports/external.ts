/** The commands and HTTP requests that the user configured: hooks, health checks and silences. */
export interface External {
  /** Runs a command without a shell, in a minimal environment plus the given variables. A failure is returned, not thrown. */
  run(program: ExternalCommand): Promise<ExternalCommandResult>;
  /**
   * Why `run` would not find a command's executable, including where it searched: a clause without a full stop.
   * Undefined if it would be found.
   */
  problemWithProgram(command: readonly string[], directory: string): Promise<string | undefined>;
  /** Sends a request and returns the response, whatever its status. Throws PortError if there is none. */
  send(request: ExternalRequest): Promise<ExternalResponse>;
}

export interface ExternalCommand {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
  /** Receives each line that it prints, redacted. The output of a command with a secret argument is withheld. */
  readonly onLine?: (line: string) => void;
  /** A directory to remove if this process is killed while the command runs. */
  readonly secretsDirectory?: string;
}

export interface ExternalCommandResult {
  /** Only 0 is success. Undefined if it was killed or did not start. */
  readonly exitCode: number | undefined;
  /** How it ended, without anything that it printed. */
  readonly outcome: string;
  /** Its last lines, redacted. They may still hold a secret in another form: show them, but never store or send them. */
  readonly output?: string;
}

export interface ExternalRequest {
  readonly method: "GET" | "POST" | "DELETE";
  /** Credentials in the URL are sent as a header. */
  readonly url: string;
  /** By lower-case name. They may contain credentials. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly deadlineMs: number;
}

export interface ExternalResponse {
  readonly status: number;
  readonly text: string;
}

/**
 * Why a run must stop. `stop-requested` and `paused` come through the Lease; `lease-lost` means that another run holds the
 * Lease.
 */
export type StopCause =
  | "cancelled"
  | "stop-requested"
  | "paused"
  | "engine-gone"
  | "deadline"
  | "window-closed"
  | "gate-closed"
  | "lease-lost"
  | "versions-changed";

export interface StopReason {
  readonly cause: StopCause;
  /** A sentence without a full stop. Names the user who requested the stop, if known. */
  readonly reason: string;
}

/**
 * Whether a run must stop. It then starts no new change, brings the current one to a safe state, and reports where it
 * stopped. The most urgent request wins, and among equal ones the first.
 */
export interface Stopping {
  reason(): StopReason | undefined;
  requestStop(request: StopReason): void;
  /** Aborted by every request except a deadline, a closed window or gate, and a pause, which let the current step finish. */
  readonly signal: AbortSignal;
}
