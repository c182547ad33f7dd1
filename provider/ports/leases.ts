/** Where a lease lies. */
export interface LeaseKey {
  readonly namespace: string;
  readonly name: string;
}

/** What a `coordination.k8s.io/v1` Lease says. Any program may have written it. */
export interface LeaseContent {
  /** `spec.holderIdentity`; empty where the lease is free. */
  readonly holder: string;
  /** In milliseconds, a whole number of seconds; undefined where the lease tells none. */
  readonly durationMs: number | undefined;
  /** By the clock of the machine that wrote it, in milliseconds since 1970; undefined where the lease tells none. */
  readonly acquiredAt: number | undefined;
  readonly renewedAt: number | undefined;
  /** How often it went from one holder to another. */
  readonly transitions: number;
  readonly annotations: Readonly<Record<string, string>>;
}

/** One version of a lease in the cluster. */
export interface LeaseFacts extends LeaseKey, LeaseContent {
  readonly uid: string;
  readonly resourceVersion: string;
  /** Labels, finalizers, owner references and so on. An update would remove them unless it sends them back. */
  readonly otherMetadata?: Readonly<Record<string, unknown>>;
}

/**
 * Leases of the cluster. Writes are sent once, and refused where the lease was changed meanwhile. Every method
 * throws PortError.
 */
export interface Leases {
  /** Undefined when it does not exist. */
  read(key: LeaseKey): Promise<LeaseFacts | undefined>;
  /** PortError `conflict` when it exists. */
  create(lease: LeaseKey & LeaseContent): Promise<LeaseFacts>;
  /** PortError `conflict` when it has another uid or resource version, or is gone: Kubernetes tells both alike. */
  replace(lease: LeaseFacts): Promise<LeaseFacts>;
}

/** Where earlier releases kept the record of a run: texts in ConfigMaps. Every method throws PortError. */
export interface Journals {
  /** Undefined when there is none. Any program may have written it. */
  read(key: LeaseKey): Promise<string | undefined>;
  /** One that is gone already is no error. What else the ConfigMap holds is left alone. */
  remove(key: LeaseKey): Promise<void>;
}

/** The ConfigMap of such a journal, beside the lease of its run. */
export function journalKey({ namespace, name }: LeaseKey): LeaseKey {
  return { namespace, name: `${name}-journal` };
}
