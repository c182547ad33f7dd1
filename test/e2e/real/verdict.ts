import assert from "node:assert/strict";
import { recordAnnotation } from "../../../provider/ports/leases";
import { parseRecord } from "../../../provider/state/run-record";
import { type Blame, namedIn, type Suspect } from "../../simulation/bad-changes/promises/blame";
import type { Kubectl } from "./checked-upgrades";

/** What the last failed run has named in its headline, and what the cluster holds back. */
export async function readVerdict(kubectl: Kubectl): Promise<Blame> {
  const lease = await kubectl(
    "get lease pulumi-talos-upgrade --namespace kube-system --output json",
  );
  const { metadata } = JSON.parse(lease) as { metadata: { annotations: Record<string, string> } };
  const { diagnosis, rejected = [] } =
    parseRecord(metadata.annotations[recordAnnotation]) ?? assert.fail(lease);
  const held = rejected.map(({ part }): Suspect => (part === undefined ? "Talos" : "Kubernetes"));
  return { named: namedIn(diagnosis?.headline ?? ""), held: [...new Set(held)] };
}
