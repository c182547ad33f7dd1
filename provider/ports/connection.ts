/** The connection between this machine and the cluster, as a run has seen it. */
export interface Connection {
  /** Changes whenever nothing in the cluster has responded, or this machine has slept. What was read before is then stale. */
  readonly outages: () => number;
  /** Resolves once a control request has succeeded. Never settles if the run gives up first. */
  readonly confirm: () => Promise<void>;
}
