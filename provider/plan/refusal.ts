import { type CodeWithValues, explain } from "../errors/catalogue";
import { allowCommand, inOverride, overrideName, withToolCommands } from "../errors/commands";
import { joinMessages, type Message, msg } from "../errors/message";
import type { ErrorValues } from "../errors/error-entry";
import { UpgradeError } from "../errors/upgrade-error";
import { type Hazard, hazards } from "../model/request";
import type { Hop, Refusal, VersionPair } from "../model/plan";
import { describeMove } from "../model/plan";

export type RefusalParts = CodeWithValues & {
  /** The hazard that overrides the refusal if `allow` lists it. */
  readonly hazard?: Hazard | undefined;
  /** The node that fell back. `retry-fallback:<node>` in `allow` overrides the refusal. */
  readonly retry?: string;
  readonly nearest?: VersionPair | undefined;
};

/** Builds a refusal with a self-contained message: what happened, why, and what to do. */
export function refuse({ code, values, hazard, retry, nearest }: RefusalParts): Refusal {
  const { title, why, next } = explain(code, values);
  const message = joinMessages([title, why, withToolCommands(next)], " ");
  const { node } = values as ErrorValues;
  return {
    code,
    message,
    hazard,
    ...(typeof node === "string" ? { node } : {}),
    ...(retry === undefined ? {} : { retry }),
    ...(nearest === undefined ? {} : { nearest }),
  };
}

/** The refusal of a value that comes from an override, whose advice then changes that override. */
export function forOverride(refusal: Refusal, index: number | undefined): Refusal {
  if (index === undefined) return refusal;
  return {
    ...refusal,
    message: msg`${overrideName(index)}: ${inOverride(refusal.message, index)}`,
  };
}

/** All refusals of a plan as one error: PLAN_REFUSED. */
export function refusalError(refusals: readonly Refusal[], lastFailure?: Message): UpgradeError {
  const list = joinMessages(
    refusals.map(({ code, message }) => msg`[${code}] ${message}`),
    "\n",
  );
  return new UpgradeError("PLAN_REFUSED", {
    values: { list: lastFailure ? msg`${lastFailure}\n${list}` : list },
  });
}

/** The user-facing description of a hazard, as clauses without a final period. */
interface HazardMeaning {
  /** What happens if it is allowed. Must fit on one line of a plan. */
  readonly means: string;
  /** The precondition for allowing it. */
  readonly needs: string;
}

/**
 * Sources: etcd v3.6 documentation, "Downgrade etcd"; Talos v1.14.0-rc.1 pkg/machinery/compatibility/talos1X/
 * (hosts), v1.10.0 hack/release.toml (extensions), v1.13.0 hack/release.toml (pruning).
 */
export const hazardMeanings: Readonly<Record<Hazard, HazardMeaning>> = {
  "control-plane-downtime": {
    means: "etcd and the Kubernetes API are down while a control-plane node reboots",
    needs: "a window in which nobody needs the Kubernetes API",
  },
  "skip-talos-minor": {
    means: "Talos goes up two minors in one reboot, which Sidero Labs does not test",
    needs: "a reason to save the reboots, and a similar cluster that did it successfully",
  },
  downgrade: {
    means: "an older version may not read what the newer one wrote",
    needs: "configurations and objects that the older version supports, and a fresh etcd backup",
  },
  "etcd-minor-crossing": {
    means:
      "etcd moves to a newer minor with only one member, or from too old a patch, which can lose data",
    needs: "an etcd backup that is stored elsewhere and that you have restored once",
  },
  "force-drain": {
    means: "pods that block a drain until its deadline are deleted despite PodDisruptionBudgets",
    needs: "workloads that survive the loss of these pods",
  },
  "unproven-backup": {
    means: "the upgrade continues with an etcd backup that could not be verified",
    needs: "another etcd backup that you have restored once",
  },
  "generic-image": {
    means: "a node with system extensions gets an image without its schematic and loses them",
    needs: "a node that works without its extensions, including storage and network drivers",
  },
  "prune-manifests": {
    means: "Kubernetes objects that Talos once installed and no longer ships are deleted",
    needs: "no changes of your own in these objects",
  },
  "downgrade-manifests": {
    means: "talosctl upgrade-k8s replaces live images with older ones from the bootstrap manifests",
    needs: "add-ons that support the downgrade",
  },
  "cluster-changed": {
    means: "a cluster other than the one in the state is upgraded and replaces it there",
    needs: "a cluster that you rebuilt on purpose",
  },
  "manual-step": {
    means: "an upgraded node does not become ready until you do what an advisory describes",
    needs: "a person or a script that performs that step during the upgrade",
  },
  "small-boot-partition": {
    means: "the installer may run out of space, which stops the upgrade at that node",
    needs: "a node with the same partition and extensions that has installed this version",
  },
};

/** Deduplicates hazards and sorts them in their canonical order. */
export function sortHazards(named: Iterable<Hazard>): readonly Hazard[] {
  const names = new Set(named);
  return hazards.filter((hazard) => names.has(hazard));
}

/** The argument, and the command that sets it, to allow these hazards too and retry the nodes in `retried`. */
export function allowLine(
  allowed: readonly Hazard[],
  missing: readonly Hazard[],
  retried: readonly string[] = [],
): Message {
  const nodes = [...new Set(retried)].map((node) => `retry-fallback:${node}`);
  return allowListLine([...sortHazards([...allowed, ...missing]), ...nodes]);
}

/** The argument `allow` with these entries, and the command that sets it. */
export function allowListLine(names: readonly string[]): Message {
  const list = names.map((name) => `"${name}"`).join(", ");
  return msg`allow: [${list}] in the program, or run: ${allowCommand(names)}`;
}

/** The hazards of the hops that `allow` does not name. */
export function missingHazards(
  hops: readonly Pick<Hop, "hazards">[],
  allow: readonly Hazard[],
): readonly Hazard[] {
  const all = sortHazards(hops.flatMap((hop) => hop.hazards));
  return all.filter((hazard) => !allow.includes(hazard));
}

/** A refusal for each hazard that `allow` does not list, with the complete value to set. */
export function hazardRefusals(
  hops: readonly Pick<Hop, "kind" | "from" | "to" | "hazards">[],
  allow: readonly Hazard[],
  line: Message = allowLine(allow, missingHazards(hops, allow)),
): readonly Refusal[] {
  const missing = missingHazards(hops, allow);
  return missing.map((hazard) => {
    const { means, needs } = hazardMeanings[hazard];
    const where = hops
      .filter(({ hazards }) => hazards.includes(hazard))
      .map(describeMove)
      .join(", ");
    return refuse({
      code: "HAZARD_NOT_ALLOWED",
      values: { hazard, means, needs, where, line },
      hazard,
    });
  });
}
