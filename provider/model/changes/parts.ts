import { describeFields, type Node } from "../node";
import { isRebootOnly, type UpgradeNode } from "../plan";
import type { ChangedNode, RecordedPatch } from "../unresolved";
import type { Version } from "../version";

/** A Talos image, which an installer writes and a boot starts. */
interface SystemPart {
  readonly kind: "system";
  readonly from: Version;
  readonly to: Version;
  readonly image: string;
}

/** A staged machine configuration, which a boot activates. */
interface ConfigurationPart {
  readonly kind: "configuration";
  /** The `configurationDigest` before the boot. */
  readonly from: string | undefined;
  /** What differs, such as `cluster.etcd.image`. */
  readonly fields: string;
}

interface ImagesPart extends Pick<RecordedPatch, "previousTags"> {
  readonly from: Version;
  readonly to: Version;
}

/** The kubelet's image. */
interface KubeletPart extends ImagesPart {
  readonly kind: "kubelet";
}

/** The images of a node's control-plane components. */
interface ControlPlanePart extends ImagesPart {
  readonly kind: "control-plane";
}

/** A part that a patch of the machine configuration activates, without a reboot. */
export type PatchPart = KubeletPart | ControlPlanePart;

/** One node's share of a Kubernetes hop. It is derived from the snapshot, and never part of a plan. */
export interface NodePatch extends UpgradeNode {
  readonly part: PatchPart;
  readonly isDrained: boolean;
}

export function isPatch(change: object): change is NodePatch {
  return "part" in change;
}

/** Whether the node's pods keep running through the change. */
export function isInPlace(change: UpgradeNode): boolean {
  return isPatch(change) && !change.isDrained;
}

/** One thing that a turn changes on a node. */
export type Part = SystemPart | ConfigurationPart | PatchPart;

/** Everything that a turn changes, with the main part first. One boot can activate two parts, and a plain reboot has none. */
export type NodeChange = readonly Part[];

export type PartOf<Kind extends Part["kind"]> = Extract<Part, { kind: Kind }> & { kind: Kind };

export function findPart<Kind extends Part["kind"]>(
  parts: NodeChange,
  kind: Kind,
): PartOf<Kind> | undefined {
  return parts.find((part): part is PartOf<Kind> => part.kind === kind);
}

export function hasPart(parts: NodeChange, kind: Part["kind"]): boolean {
  return findPart(parts, kind) !== undefined;
}

/** What a change of the plan does to the node, as it was observed for that plan. */
export function plannedParts(
  change: UpgradeNode,
  { staged, configurationDigest }: Pick<Node, "staged" | "configurationDigest">,
): NodeChange {
  if (isPatch(change)) return [change.part];
  const { from, to, image } = change;
  const parts: Part[] = [];
  if (!isRebootOnly(change)) parts.push({ kind: "system", from, to, image });
  if (staged !== undefined)
    parts.push({
      kind: "configuration",
      from: configurationDigest,
      fields: describeFields(staged),
    });
  return parts;
}

/** What the run record says was done to a node, in a hop to the version `to`. */
export function recordedParts(changed: ChangedNode, to: Version): NodeChange {
  const patch = recordedPatch(changed, to);
  if (patch !== undefined) return [patch];
  const { from, image, staged, configuration } = changed;
  const parts: Part[] = [];
  if (image !== "") parts.push({ kind: "system", from, to, image });
  if (staged !== undefined)
    parts.push({ kind: "configuration", from: configuration, fields: staged.fields });
  return parts;
}

/** Like `recordedParts`, for a Kubernetes hop. Undefined in any other. */
export function recordedPatch({ patched, from }: ChangedNode, to: Version): PatchPart | undefined {
  return patched && { kind: patched.kind, from, to, previousTags: patched.previousTags };
}
