import assert from "node:assert/strict";
import { argumentsSchema } from "../../../../provider/inputs/arguments-schema";
import { secondsOrZero } from "../../../../provider/inputs/fields";
import { schemaErrors } from "../../../../provider/inputs/schema-errors";
import { leaseName, leaseNamespace, leaseSeconds } from "../../../../provider/inputs/run-arguments";
import { weekdays } from "../../../../provider/model/request";
import { assertLike } from "../../../support/assert-like";

const parse = (...windows: readonly unknown[]) =>
  argumentsSchema.safeParse({ maintenanceWindows: windows });

function validationErrorsIn(...windows: readonly unknown[]): string[] {
  const { error } = parse(...windows);
  assert.ok(error !== undefined);
  return schemaErrors(error.issues).map(({ property, reason }) => `${property} ${reason}`);
}

describe("maintenanceWindows", () => {
  it("reads days, times and a time zone", () => {
    const written = { days: ["sat"], start: "22:00", end: "5:30", timeZone: "Europe/Berlin" };
    assert.deepEqual(parse(written).data?.maintenanceWindows, [
      { days: ["sat"], start: 1_320, end: 330, timeZone: "Europe/Berlin" },
    ]);
  });

  it("defaults to every day and UTC", () => {
    assert.deepEqual(parse({ start: "00:00", end: "24:00" }).data?.maintenanceWindows, [
      { days: weekdays, start: 0, end: 1_440, timeZone: "UTC" },
    ]);
  });

  it("reports every validation error with its path", () => {
    const wrong = { days: ["Weekend"], start: 1_320, end: "24:01", timeZone: "Berlin" };
    assertLike(validationErrorsIn({ start: "22:00", end: "05:00" }, wrong), [
      "maintenanceWindows[1].days[0] … mon, tue, wed, thu, fri, sat, sun",
      'maintenanceWindows[1].start … invalid … "22:00"',
      'maintenanceWindows[1].end … invalid … "22:00"',
      'maintenanceWindows[1].timeZone … "Europe/Berlin"',
    ]);
  });

  it("reports missing required fields", () => {
    assertLike(validationErrorsIn({ days: [], begin: "22:00" }), [
      "maintenanceWindows[0].days … empty …",
      'maintenanceWindows[0].start … required … "22:00"',
      'maintenanceWindows[0].end … required … "22:00"',
      "maintenanceWindows[0].begin … days, start, end, timeZone",
    ]);
  });
});

describe("the Lease arguments", () => {
  it("accept valid Kubernetes names", () => {
    for (const name of ["a", "pulumi-talos-upgrade", "a.b-c.1", "x".repeat(253)])
      assert.ok(leaseName.safeParse(name).success, name);
    for (const name of ["", "A", "-a", "a-", "a..b", "a/b", "ä", "x".repeat(254), 5])
      assert.ok(!leaseName.safeParse(name).success, String(name));
    assert.ok(leaseNamespace.safeParse("kube-system").success);
    for (const name of ["a.b", "", "../x", "x".repeat(64)])
      assert.ok(!leaseNamespace.safeParse(name).success, name);
  });

  it("convert seconds within the limits to milliseconds", () => {
    assert.equal(leaseSeconds.parse("120"), 120_000);
    assert.equal(secondsOrZero.parse(0), 0);
    for (const value of [14, 3_601, 20.5, "soon"])
      assert.ok(!leaseSeconds.safeParse(value).success);
    for (const value of [-1, 604_801, "8d"]) assert.ok(!secondsOrZero.safeParse(value).success);
  });
});
