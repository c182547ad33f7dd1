import { type Finding, lastKubernetes, type Plan } from "../model/plan";
import type { Request } from "../model/request";
import { apiServerVersionsOf, type ClusterSnapshot } from "../model/snapshot";
import { highestVersion, isOlder } from "../model/version";

interface Upgrade {
  readonly plan: Pick<Plan, "changes" | "hops" | "waiting">;
  readonly snapshot: ClusterSnapshot;
  readonly request: Pick<Request, "profile">;
}

/** The profile gets a Kubernetes version with the last kubelet, which may be many jobs after the API servers. */
export function outdatedProfileFindings({ plan, snapshot, request }: Upgrade): readonly Finding[] {
  if (request.profile === undefined) return [];
  const changes = [...plan.hops, ...(plan.waiting ?? [])].flatMap((hop) => hop.changes);
  const version = lastKubernetes(changes);
  const running = highestVersion(apiServerVersionsOf(snapshot));
  const isAhead = changes.some(
    (each) => each.kind === "upgrade-kubernetes" && isOlder(each.from, running ?? each.from),
  );
  const isDeferred = changes.some((each) => "kubelet" in each);
  if (version === undefined || !(isAhead || isDeferred)) return [];
  return [
    {
      code: "profile-behind",
      severity: "warning",
      message: `The profile ${request.profile} gets Kubernetes ${version} only with the last kubelet. Until then, a machine configuration made from it takes an upgraded control plane back.`,
      remedy:
        "Add the patch of runningVersions() to such configurations: see docs/machine-configuration.md in the package.",
    },
  ];
}
