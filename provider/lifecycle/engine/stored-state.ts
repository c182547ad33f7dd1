import { z } from "zod";
import type { Fallback } from "../../model/fallback";
import { readHistory } from "../../state/read-history";
import type { VersionHistory } from "../../model/gate";
import type { LiveState, NodeState, UpgradeReport } from "../../model/state";
import { readReport } from "../../report/report";
import { UpgradeError } from "../../errors/upgrade-error";
import { textIn, listOf } from "../../model/fields";
import { isDeeperThan } from "../../model/parse-yaml";
import { readFallback } from "../../state/fallbacks";
import type { Properties } from "./properties";

/** The shape of the outputs that this version writes and reads. */
export const schemaVersion = 1;

/** The parsed outputs of an earlier update. A field is undefined if they lack it. */
export interface StoredState {
  readonly clusterUid: string | undefined;
  readonly nodes: readonly NodeState[] | undefined;
  readonly kubernetesVersion: string | undefined;
  readonly plan: readonly string[] | undefined;
  readonly lastUpgrade: LiveState["lastUpgrade"];
  readonly talosctl: LiveState["talosctl"];
  /** Nodes that fell back; none in state that an older version wrote. */
  readonly fallbacks: readonly Fallback[];
  readonly report: UpgradeReport | undefined;
  readonly versionHistory?: VersionHistory | undefined;
}

/**
 * Reads the outputs of this and all earlier versions. A malformed value counts as absent, except for a fallback,
 * whose node must still be skipped. Throws STATE_TOO_NEW for the outputs of a later version.
 */
export function readStoredState(outputs: Properties): StoredState {
  const found = outputs["schemaVersion"];
  if (typeof found === "number" && found > schemaVersion) {
    throw new UpgradeError("STATE_TOO_NEW", { values: { found, known: schemaVersion } });
  }
  return {
    clusterUid: textIn(outputs["clusterUid"]),
    nodes: nodes.safeParse(outputs["nodes"]).data,
    kubernetesVersion: textIn(outputs["kubernetesVersion"]),
    plan: plan.safeParse(outputs["plan"]).data,
    lastUpgrade: (validRecord(lastUpgrade, outputs["lastUpgrade"]) ??
      null) as LiveState["lastUpgrade"],
    talosctl: (validRecord(talosctl, outputs["talosctl"]) ?? null) as LiveState["talosctl"],
    fallbacks: fallbacksIn(outputs["fallbacks"]),
    report: readReport(outputs["report"]),
    versionHistory: readHistory(outputs),
  };
}

const versions = z.looseObject({ talosVersion: z.string(), kubernetesVersion: z.string() });

const nodes = z.array(
  z.looseObject({
    name: z.string(),
    address: z.string(),
    role: z.enum(["controlplane", "worker"]),
    talosVersion: z.string(),
    kubeletVersion: z.string(),
    schematic: z.string(),
  }),
);

const plan = z.array(z.string());

const lastUpgrade = z.looseObject({
  from: versions,
  to: versions,
  started: z.string(),
  finished: z.string(),
});

const talosctl = z.looseObject({ path: z.string(), version: z.string(), advice: z.string() });

/** Deeper than any current record, since a later version may add fields. */
const maxDepth = 10;

/** The record if it is valid, including fields that only later versions know. */
function validRecord(schema: z.ZodType, value: unknown): unknown {
  const isRecord = !isDeeperThan(maxDepth, value) && schema.safeParse(value).success;
  return isRecord ? value : undefined;
}

function fallbacksIn(value: unknown): readonly Fallback[] {
  return listOf(value).flatMap((each) => {
    const node = isDeeperThan(maxDepth, each) ? undefined : textIn(each["node"]);
    return node === undefined ? [] : (readFallback(node, JSON.stringify(each)) ?? []);
  });
}
