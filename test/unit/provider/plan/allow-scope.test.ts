import assert from "node:assert/strict";
import { isReleased, releasingEntries } from "../../../../provider/model/allow";
import type { Rejection } from "../../../../provider/model/fallback";
import type { Request } from "../../../../provider/model/request";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { withAllowScope } from "../../../../provider/plan/allow-scope";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

const running = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
const snapshot = buildSnapshot(running);

function scoped(entries: readonly string[], wanted: Partial<Request>, last?: BegunHop): Request {
  const request = buildRequest({ ...running, ...wanted, allow: allowing(...entries) });
  return withAllowScope(request, snapshot, last);
}

function begun(kind: "talos" | "kubernetes", from: string, to: string, goal = to): BegunHop {
  const hop = { kind, to, isUpgrade: true, isRepair: false, tolerated: [], nodes: [] };
  return { ...hop, upgrades: [{ kind, from, to }], goal: { [kind]: goal } };
}

describe("an entry of allow with a version", () => {
  const talos = { talosVersion: "1.13.9" };
  const kubernetes = { kubernetesVersion: "1.35.4" };
  const back = { talosVersion: "1.13.0" };
  const finished = begun("talos", "1.13.0", "1.13.4");
  // prettier-ignore
  const rows: readonly [string, string, Partial<Request>, "all" | "way-back" | "none", BegunHop?][] = [
    ["the upgrade to its version", "1.13.9", talos, "all"],
    ["both components of that upgrade", "1.35.4", { ...talos, ...kubernetes }, "all"],
    ["the rest of that upgrade in the next job", "1.13.4", kubernetes, "all", finished],
    ["a reboot on its version", "1.13.4", {}, "all"],
    ["a new schematic on its version", "1.13.4", { ...kubernetes, schematicId: "a".repeat(64) }, "all"],
    ["the next upgrade", "1.13.4", talos, "none"],
    ["a fixed release after a failure", "1.13.4", talos, "none", finished],
    ["a later upgrade of the other component", "1.13.4", kubernetes, "none"],
    ["an upgrade that only passes its version", "1.13.9", { talosVersion: "1.14.0" }, "none"],
    ["the way back from its version", "1.13.4", back, "way-back"],
    ["the way back from a hop towards its version", "1.14.0", back, "way-back", begun("talos", "1.12.6", "1.13.4", "1.14.0")],
    ["the verification of that way back", "1.13.9", {}, "way-back", begun("talos", "1.13.4", "1.13.9")],
    ["the way back from another version", "1.13.2", back, "none"],
  ];
  for (const [title, version, wanted, applying, last] of rows)
    it(`applies to ${title}: ${applying}`, () => {
      const ofWayBack = [`force-drain:apps/db@${version}`, `lose-workload:apps/db@${version}`];
      const others = [`generic-image:gvisor@${version}`, `overrule:coredns@${version}`];
      const request = scoped([...ofWayBack, ...others], wanted, last);
      const inForce = request.allow.filter(({ isInForce }) => isInForce).map(({ text }) => text);
      const expected = { all: [...ofWayBack, ...others], "way-back": ofWayBack, none: [] };
      assert.deepEqual(inForce, expected[applying]);
    });
});

describe("a hold", () => {
  const image = "ghcr.io/siderolabs/installer:v1.13.9";
  const hold = (acceptedBy: readonly string[]): Rejection =>
    ({ node: "w-1", kind: "rolled-back", image, bootId: "", acceptedBy }) as const;
  const [app, db] = ["lose-workload:apps/app", "lose-workload:apps/db"];
  const network = "overrule:pod-network@1.13.9";
  const retry = "retry-fallback:w-1@1.13.9";
  // The last column has what advice offers; nothing if the hold is released.
  // prettier-ignore
  const rows: readonly [string, stored: string[], allow: string[], offered: string[]][] = [
    ["of 0.8.0, by its own entry", [app], [app], []],
    ["of 0.8.0, by the entry with a version", [app], [`${app}@1.13.9`], []],
    ["of 0.8.0, by the entry of an earlier upgrade", [app], [`${app}@1.13.4`], [`${app}@1.13.9`]],
    ["by the entry without a version", [`${app}@1.13.9`], [app], []],
    ["by the upgrade's other version", [network], ["overrule:pod-network@1.35.4"], []],
    ["by accept-loss", [network], ["accept-loss:pod-network@1.13.9"], []],
    ["by accept-loss of another version", [network], ["accept-loss:pod-network@1.13.4"], [retry]],
    ["by an entry that is no longer in force", ["overrule:link@1.14.0"], ["overrule:link@1.14.0"], [retry]],
    ["without an entry, if only overruling would accept a part of it", [app, network], [], [retry]],
    ["by one of two entries", [app, db], [app], [`${db}@1.13.9`]],
    ["by both entries", [app, db], [app, `${db}@1.35.4`], []],
    ["by a retry of its node", [app], [retry], []],
    ["by a retry in an earlier upgrade", [app], ["retry-fallback:w-1@1.13.4"], [`${app}@1.13.9`]],
  ];
  for (const [title, stored, allow, offered] of rows)
    it(`${title}: ${offered.length === 0 ? "is released" : "stays"}`, () => {
      const request = scoped(allow, { talosVersion: "1.13.9", kubernetesVersion: "1.35.4" });
      assert.equal(isReleased(hold(stored), request), offered.length === 0);
      if (offered.length > 0) assert.deepEqual(releasingEntries(hold(stored), request), offered);
    });
});
