import assert from "node:assert/strict";
import type { Hop } from "../../../../provider/model/plan";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { areAllOnWayOut } from "../../../../provider/preflight/way-out";

function hop(kind: Hop["kind"], from: string, to: string): Hop {
  const changes = [{ from, to }] as unknown as Hop["changes"];
  return { kind, from, to, reason: "", hazards: [], changes };
}

const kubernetes = hop("kubernetes", "1.34.1", "1.34.2");
const talos = hop("talos", "1.13.0", "1.13.4");
const talosRevert = hop("talos", "1.13.4", "1.13.0");
const nextKubernetes = hop("kubernetes", "1.34.2", "1.35.1");

describe("areAllOnWayOut", () => {
  const begun = { unresolved: { hopAtStart: { kind: "kubernetes", to: "1.34.2" } as BegunHop } };
  const repair = { repair: {} };
  for (const [title, situation, hops, expected] of [
    ["a new upgrade", {}, [kubernetes], false],
    ["a begun hop", begun, [kubernetes], true],
    ["a begun hop and one of the other component", begun, [kubernetes, talos], false],
    ["a begun hop and the next of its component", begun, [kubernetes, nextKubernetes], false],
    ["a repair in two hops", repair, [kubernetes, nextKubernetes], true],
    ["a repair and an upgrade of the other component", repair, [kubernetes, talos], false],
    ["a repair and a revert of the other component", repair, [kubernetes, talosRevert], true],
    ["a hop that precedes a repair", { repair: { precedes: "1.13.0" } }, [kubernetes, talos], true],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      assert.equal(areAllOnWayOut({ ...situation, plan: { hops } }), expected);
    });

  it("ignores the hops that the check does not protect", () => {
    const facts = { ...begun, plan: { hops: [kubernetes, nextKubernetes] } };
    assert.equal(areAllOnWayOut(facts, [kubernetes]), true);
  });
});
