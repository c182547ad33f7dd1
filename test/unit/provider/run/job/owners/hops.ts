import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { HopRecord } from "../../../../../../provider/run/job/owners/hop-record";

export function buildHop(facts: Partial<BegunHop> = {}): BegunHop {
  return {
    kind: "talos",
    to: "1.13.4",
    isUpgrade: true,
    isRepair: false,
    goal: { talos: "1.13.4" },
    tolerated: [],
    nodes: [],
    ...facts,
  };
}

/** A record that writes nothing. */
export function recordOf(hop: BegunHop | undefined): HopRecord {
  return new HopRecord(hop, { write: () => undefined, isOwnRecord: () => true });
}
