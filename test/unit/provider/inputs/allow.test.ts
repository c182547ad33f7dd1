import assert from "node:assert/strict";
import { readAllowEntry } from "../../../../provider/inputs/allow";
import { assertLike } from "../../../support/assert-like";

describe("readAllowEntry", () => {
  const binding = "ClusterRoleBinding/system:ops@example.org";
  // prettier-ignore
  const rows: readonly [written: string, text: string, subject: string, version?: string][] = [
    ["control-plane-downtime", "control-plane-downtime", ""],
    ["downgrade@v1.13.4", "downgrade@1.13.4", "", "1.13.4"],
    ["downgrade-from:v1.13.9", "downgrade-from:1.13.9", "1.13.9"],
    ["repair-from:1.13.0", "repair-from:1.13.0", "1.13.0"],
    ["retry-fallback: w-1 ", "retry-fallback:w-1", "w-1"],
    ["retry-fallback:1.13.4", "retry-fallback:1.13.4", "1.13.4"],
    ["retry-configuration:0123abcd", "retry-configuration:0123abcd", "0123abcd"],
    ["lose-workload:apps/db.v1@1.35.4", "lose-workload:apps/db.v1@1.35.4", "apps/db.v1", "1.35.4"],
    ["accept-loss:link@v1.13.4", "accept-loss:link@1.13.4", "link@1.13.4"],
    ["overrule:coredns@1.13.4", "overrule:coredns@1.13.4", "coredns", "1.13.4"],
    [`reset-manifest:${binding}`, `reset-manifest:${binding}`, binding],
  ];
  for (const [written, text, subject, version] of rows)
    it(`parses ${written}`, () => {
      const [name] = written.split(/[:@]/);
      const isInForce = version === undefined;
      assert.deepEqual(readAllowEntry(written), { text, name, subject, version, isInForce });
    });

  for (const written of [
    "downgrade-from:1.13",
    "downgrade-from:1.13.9@1.13.4",
    "downgrade:talos",
    "downgrade@1.13",
    "retry-fallback:",
    "force-drain:db",
    "accept-loss:boots@1.13.4",
    "constructor",
  ])
    it(`rejects ${written}`, () => {
      assert.equal(typeof readAllowEntry(written), "string");
    });

  it("suggests the closest hazard", () => {
    assertLike(readAllowEntry("force-drian"), '… "force-drain"?');
  });
});
