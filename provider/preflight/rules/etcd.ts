import { type EtcdFact, findEtcdProblems, findOtherEtcdProblems } from "../../model/etcd-health";
import { type Finding, isRebootOnly, type Refusal } from "../../model/plan";
import { stageEtcdChange } from "../../model/etcd";
import type { Node } from "../../model/node";
import type { SupportMatrix } from "../../model/releases";
import { isAtLeastMinor, minorOf, type Version } from "../../model/version";
import { etcdImageOf, etcdVersionIn } from "../../releases/etcd-versions";
import { talosMinorOf } from "../../releases/matrix";
import { type Facts, nodeMoves } from "../facts";
import { listed } from "../../model/text";
import { permanentProblems } from "../../plan/etcd-refusals";
import { withRepairAdvice } from "../../plan/declared-repair";
import { hasFailedMember } from "../../plan/repair-order";

/**
 * The etcd problems that a preview reports, with their finding codes. All others are transient or refuse the plan.
 */
const codes: Partial<Readonly<Record<EtcdFact, string>>> = {
  alarm: "etcd-alarm",
  learner: "etcd-learner",
  "lists-differ": "etcd-member-lists-differ",
  "no-answer": "etcd-member-missing",
  "no-member": "etcd-member-missing",
  "no-node": "etcd-member-without-node",
  "not-started": "etcd-member-not-started",
};

/** A degraded etcd is a blocker if the plan reboots a control-plane node. */
export function etcdHealth(facts: Facts): readonly Finding[] {
  const { snapshot, plan, damage } = facts;
  const rebootsControlPlane = nodeMoves(plan).some(
    ({ kind }) => kind === "upgrade-control-plane-node",
  );
  const problems = findOtherEtcdProblems(snapshot, damage?.member);
  return problems.flatMap(({ fact, severity, node, what, remedy: fix }) => {
    const code = codes[fact];
    if (code === undefined) return [];
    const message = `${what}.`;
    const isRepairable = nodeMoves(plan).some(
      (move) => move.node === node && hasFailedMember(move, snapshot),
    );
    const remedy =
      isRepairable && code === "etcd-member-missing" ? withRepairAdvice(fix, facts) : fix;
    return [{ code, severity: rebootsControlPlane ? "blocker" : severity, node, message, remedy }];
  });
}

/**
 * `cluster.etcd.image` pins etcd while Talos is upgraded. Talos up to 1.13 passes flags that etcd 3.7 removed, and
 * Talos 1.14 passes flags that etcd 3.6 added (v1.13.9 and v1.14.0-rc.1
 * internal/app/machined/pkg/system/services/etcd.go; etcd CHANGELOG-3.7). A member that rejects its flags never starts.
 */
export function pinnedEtcd({ snapshot, plan, matrix }: Facts): readonly Finding[] {
  const moves = nodeMoves(plan);
  const pinned = snapshot.nodes.flatMap((node) => {
    const image = node.role === "controlplane" ? nextImage(node) : undefined;
    const reached = moves.filter((move) => move.node === node.name).map(({ to }) => to);
    return image === undefined || reached.length === 0 ? [] : [{ node, image, reached }];
  });
  const refusing = pinned.flatMap(({ node, image, reached }) => {
    const to = reached.find((version) => refusesFlags(etcdVersionIn(image), version, matrix));
    return to === undefined ? [] : [refusal(node, image, to)];
  });
  if (refusing.length > 0 || pinned.length === 0) return refusing;
  const images = [...new Set(pinned.map(({ image }) => image))].sort();
  const untagged = images.some((image) => etcdVersionIn(image) === undefined)
    ? " An image without a version tag is assumed to be the running etcd."
    : "";
  return [
    {
      code: "etcd-image-pinned",
      severity: "note",
      message: `The machine configuration pins the etcd image, so etcd does not follow Talos: ${listed(images)}.${untagged}`,
      remedy: `To use the etcd version of Talos, remove the image from cluster.etcd or EtcdMemberConfig. ${stageEtcdChange}.`,
    },
  ];
}

/** The run cannot pull etcd's image before a reboot if the release data lacks its tag. */
export function unknownEtcdImages({ snapshot, plan, matrix }: Facts): readonly Finding[] {
  const versions = nodeMoves(plan).flatMap((move) => {
    const node = snapshot.nodes.find(({ name }) => name === move.node);
    const entry = talosMinorOf(matrix, move.to);
    if (node?.role !== "controlplane" || entry === undefined) return [];
    if (isRebootOnly(move) && node.stagedEtcd === undefined) return [];
    const image = etcdImageOf({ image: nextImage(node) }, { version: move.to, entry });
    return image === undefined ? [move.to] : [];
  });
  if (versions.length === 0) return [];
  return [
    {
      code: "etcd-image-unknown",
      severity: "note",
      message: `The release data lacks the etcd image of Talos ${listed([...new Set(versions)])}, so it is not pulled in advance. If a node cannot pull it after its reboot, its etcd member stays down.`,
      remedy:
        "Check that the control-plane nodes reach their registry, or add the tag to etcdVersions in a supportMatrix file. It is DefaultEtcdVersion in Talos' source.",
    },
  ];
}

/** The image that the node boots with. */
function nextImage({ configuration, stagedEtcd }: Node): string | undefined {
  return stagedEtcd === undefined ? configuration?.etcdImage : stagedEtcd.image;
}

function refusesFlags(etcd: Version | undefined, talos: Version, matrix: SupportMatrix): boolean {
  // A release starts the etcd that it ships, whatever its own minor.
  if (etcd === undefined || minorOf(etcd) === talosMinorOf(matrix, talos)?.etcd) return false;
  const [major = 0, minor = 0] = etcd.split(".").map(Number);
  const generation = major * 100 + minor;
  return isAtLeastMinor(talos, 14) ? generation < 306 : generation > 306;
}

function refusal({ name }: Node, image: string, to: Version): Finding {
  const remedy = isAtLeastMinor(to, 14)
    ? "First upgrade to Talos 1.13 only, with etcd 3.5.26 or later on every member. Then stage machine configurations without cluster.etcd.image, and run an update with rebootIfStaged: true, so that all run etcd 3.6. Then continue."
    : `Set cluster.etcd.image to an image of etcd 3.6, or remove it. ${stageEtcdChange}.`;
  return {
    code: "etcd-image-too-far",
    severity: "blocker",
    node: name,
    message: `The machine configuration pins etcd to ${image}, which rejects the flags that Talos ${to} passes. The member would not start.`,
    remedy,
  };
}

/** Whether a refusal lists the same problem of etcd. */
export function repeatsEtcdRefusal(
  finding: Finding,
  refusals: readonly Refusal[],
  snapshot: Facts["snapshot"],
): boolean {
  if (!refusals.some(({ code }) => code === "ETCD_NOT_WHOLE")) return false;
  return findEtcdProblems(snapshot).some(
    ({ fact, node }) =>
      permanentProblems.has(fact) && codes[fact] === finding.code && node === finding.node,
  );
}
