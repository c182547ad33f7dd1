import semver from "semver";
import { isBackend, type LoadBalancer } from "../../disruption/load-balancers";
import { parseImageReference } from "../../model/images";
import type { Finding } from "../../model/plan";
import { nameOf } from "../../model/text";
import { type Facts, isSingleNode, drainedNodes } from "../facts";

/** The first release that announces such a Service only from a node with one of its pods (cilium/cilium#46399). */
const fixedCilium = "1.20.2";

/** The node that announces an address drops its traffic if it has no backend (cilium/cilium#27800). */
export function announcementsWithoutBackend(facts: Facts): readonly Finding[] {
  const { announcedByCilium = [], pods = [] } = facts;
  if (announcedByCilium.length === 0 || isSingleNode(facts) || runsFixedCilium(facts)) return [];
  const drained = new Set(drainedNodes(facts).map(({ name }) => name));
  const evicted = pods.filter(
    ({ node, controller }) => drained.has(node) && controller?.kind !== "DaemonSet",
  );
  const losesBackend = (service: LoadBalancer): boolean =>
    evicted.some((pod) => isBackend(pod, service));
  return announcedByCilium.filter(losesBackend).map((service) => ({
    code: "announced-without-backend",
    severity: "warning",
    message: `Cilium announces Service ${nameOf(service)} on layer 2, and it has externalTrafficPolicy: Local. It is unreachable whenever the announcing node has none of its pods, as after a drain.`,
    summary:
      "A Service that Cilium announces with externalTrafficPolicy: Local can be unreachable after a drain.",
    objects: [{ kind: "Service", name: nameOf(service) }],
    remedy: `Set its externalTrafficPolicy to Cluster, which hides the clients' addresses, or upgrade Cilium to ${fixedCilium} or later.`,
  }));
}

function runsFixedCilium({ pods = [] }: Facts): boolean {
  const tags = [...new Set(pods.flatMap(({ images }) => images))].flatMap((image) => {
    const { repository = "", tag = "" } = parseImageReference(image) ?? {};
    return `/${repository}`.endsWith("/cilium") ? [tag] : [];
  });
  return (
    tags.length > 0 && tags.every((tag) => semver.gte(semver.coerce(tag) ?? "0.0.0", fixedCilium))
  );
}
