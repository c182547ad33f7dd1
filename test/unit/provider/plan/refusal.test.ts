import assert from "node:assert/strict";
import { type Hazard, hazards } from "../../../../provider/model/request";
import {
  allowLine,
  hazardRefusals,
  sortHazards,
  refusalError,
  refuse,
} from "../../../../provider/plan/refusal";
import { assertLike } from "../../../support/assert-like";
import { entryKinds } from "../../../../provider/errors/allow-entries";
import { allowing } from "../../../support/request-builder";

const unreadable = refuse({
  code: "NODE_UNREADABLE",
  values: { node: "cp-1", address: "10.0.0.2", reason: "no answer" },
});

describe("refuse", () => {
  it("builds a self-contained message", () => {
    assertLike(unreadable, {
      code: "NODE_UNREADABLE",
      hazard: undefined,
      node: "cp-1",
      message:
        "… cp-1 (10.0.0.2): no answer. … talosctl version -n 10.0.0.2. … Then run pulumi preview.",
    });
  });

  it("combines refusals into one error that lists every reason with its code", () => {
    const error = refusalError([
      unreadable,
      refuse({ code: "ETCD_TWO_MEMBERS", values: { nodes: "cp-1" } }),
    ]);
    assert.equal(error.code, "PLAN_REFUSED");
    assert.match(error.message, /^\[NODE_UNREADABLE\] A node cannot be read\./m);
    assert.match(error.message, /^\[ETCD_TWO_MEMBERS\] Talos refuses/m);
  });
});

describe("hazards", () => {
  it("each have a meaning and a precondition that fit on a line", () => {
    for (const hazard of hazards) {
      const { risks: means, needs } = entryKinds[hazard];
      assert.ok(Buffer.byteLength(`hazard ${hazard}: ${means}`) <= 150, hazard);
      for (const clause of [means, needs]) assert.match(clause, /^[a-z].*[^.]$/i);
    }
  });

  it("are listed once, always in the same order", () => {
    const named = ["prune-manifests", "downgrade", "prune-manifests"] as const;
    assert.deepEqual(sortHazards(named), ["downgrade", "prune-manifests"]);
  });

  it("are added for this upgrade to the entries that the user wrote", () => {
    const allowScope = ["1.13.9"];
    assertLike(
      allowLine({ allow: allowing("prune-manifests@1.35.1"), allowScope }, [
        "downgrade",
        "downgrade",
      ]),
      `allow: ["prune-manifests@1.35.1", "downgrade@1.13.9"] … pulumi config set allow '["prune-manifests@1.35.1","downgrade@1.13.9"]'`,
    );
  });
});

describe("hazardRefusals", () => {
  const hop = (from: string, to: string, ...carried: Hazard[]) =>
    ({ kind: "talos", from, to, hazards: carried }) as const;

  it("gives each hazard's meaning, hops and precondition, and one allow value for all", () => {
    const hops = [
      hop("1.10.9", "1.11.6", "etcd-minor-crossing", "skip-talos-minor"),
      hop("1.11.6", "1.13.0", "skip-talos-minor"),
    ];
    const refusals = hazardRefusals(hops, { allow: allowing("force-drain:default/web") });
    assert.deepEqual(
      refusals.map(({ code, hazard }) => [code, hazard]),
      [
        ["HAZARD_NOT_ALLOWED", "skip-talos-minor"],
        ["HAZARD_NOT_ALLOWED", "etcd-minor-crossing"],
      ],
    );
    assertLike(
      refusals[0]?.message,
      '… skip-talos-minor: … two minors … (Talos 1.10.9 → 1.11.6, Talos 1.11.6 → 1.13.0). … a similar cluster … allow: ["force-drain:default/web", "skip-talos-minor", "etcd-minor-crossing"] … pulumi config set allow \'["force-drain:default/web","skip-talos-minor","etcd-minor-crossing"]\'',
    );
  });

  it("accepts allowed hazards", () => {
    assert.deepEqual(
      hazardRefusals([hop("1.12.0", "1.11.6", "downgrade")], { allow: allowing("downgrade") }),
      [],
    );
  });
});
