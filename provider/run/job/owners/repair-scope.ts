import type { HealthCheck } from "../../../model/request";
import type { BegunHop, DeclaredRepair, EarlierFailures } from "../../../model/unresolved";
import type { Version } from "../../../model/version";

type Stored = Pick<BegunHop, "declaredRepair" | "excusedPdbs">;

/** What a Kubernetes repair measures before its first change. */
export type MeasuredFailures = Required<Pick<EarlierFailures, "workloads" | "dataPath">>;

/**
 * What had failed before a repair, and may keep failing until its end.
 *
 * Stored: `stored()`, and with each change the failing checks and the measurement, as the hop's `tolerated` and
 * `earlierFailures`. The repair's first job decides, since a later one would also excuse what the repair has broken.
 */
export class RepairScope {
  /** The health checks that the repair tolerates; undefined until it has run them. */
  failingChecks: readonly HealthCheck[] | undefined;
  /** By the Kubernetes version of the repair. */
  readonly measured = new Map<Version, MeasuredFailures>();
  /** `namespace/name` of the PDBs that it has not waited for. */
  readonly excusedPdbs: Set<string>;
  #declared: DeclaredRepair | undefined;

  constructor({ declaredRepair, excusedPdbs }: Stored = {}) {
    this.#declared = declaredRepair;
    this.excusedPdbs = new Set(excusedPdbs);
  }

  /** Only the first declaration of an upgrade counts. */
  declare(repair: DeclaredRepair): void {
    this.#declared ??= repair;
  }

  stored(): Stored {
    const excusedPdbs = this.excusedPdbs.size === 0 ? undefined : [...this.excusedPdbs];
    return { declaredRepair: this.#declared, excusedPdbs };
  }
}
