import type { StoredCluster } from "../../provider/gate/stack-state";
import type { Dependencies, OpenCluster } from "../../provider/lifecycle/connect/dependencies";
import { textIn } from "../../provider/model/fields";
import type { Planned } from "../../provider/model/plan";
import type { Request } from "../../provider/model/request";
import {
  assertKnownCluster,
  type ClusterIdentity,
  isKnownCluster,
} from "../../provider/observe/identity";
import { refuse } from "../../provider/plan/refusal";
import type { ParsedArguments } from "../command-line/command";
import type { StackSource } from "./find-stack";
import { withOffer } from "../../provider/model/allow";
import { parseVersion } from "../../provider/model/version";

/**
 * The UID of the cluster in the stack's state. Undefined unless the state has one cluster, and if
 * flags may have selected another one on purpose.
 */
export function storedUidOf(
  source: StackSource | undefined,
  { texts }: Pick<ParsedArguments, "texts">,
): string | undefined {
  if (texts.has("talosconfig") || texts.has("context")) return undefined;
  if (source?.clusters?.length !== 1) return undefined;
  return textIn(source.clusters[0]?.outputs["clusterUid"]);
}

/** The UIDs that a stack accepts; empty for any. `allow` is not validated, because an error in it must not prevent a pause. */
export function expectedUids(
  clusters: readonly StoredCluster[],
  allow: readonly unknown[],
  requested: readonly unknown[],
): readonly string[] {
  const versions = requested.map((version) => parseVersion(String(version)));
  const entries = JSON.stringify(allow).matchAll(/cluster-changed@v?([\w.-]+)/g);
  if ([...entries].some(([, version]) => versions.includes(version))) return [];
  const uids = clusters.map(({ inputs, outputs }) => outputs["clusterUid"] ?? inputs["clusterUid"]);
  return uids.flatMap((uid) => textIn(uid) || []);
}

/** Connects for a command that writes. Throws CLUSTER_CHANGED unless the cluster is the stack's. */
export async function openStackCluster(
  request: Request,
  stack: { readonly clusterUids: readonly string[] } | undefined,
  { openCluster }: Pick<Dependencies, "openCluster">,
): Promise<OpenCluster> {
  const cluster = await openCluster(request);
  const expected = stack?.clusterUids ?? [];
  if (expected.length === 0) return cluster;
  try {
    const liveUid = await cluster.kubernetes.clusterUid();
    const storedUid = expected.includes(liveUid) ? liveUid : expected[0];
    assertKnownCluster({ storedUid, liveUid, request });
    return cluster;
  } catch (error) {
    cluster.close();
    throw error;
  }
}

/** Adds the refusal with which `pulumi up` would fail on a rebuilt cluster. */
export function refuseOtherCluster(planned: Planned, identity: ClusterIdentity): Planned {
  if (isKnownCluster(identity)) return planned;
  const values = { stored: identity.storedUid ?? "", live: identity.liveUid };
  const refusal = refuse({ code: "CLUSTER_CHANGED", values, hazard: "cluster-changed" });
  const message = withOffer(refusal.message, identity.request);
  const others = planned.kind === "refused" ? planned.refusals : [];
  return { kind: "refused", refusals: [{ ...refusal, message }, ...others], plan: planned.plan };
}
