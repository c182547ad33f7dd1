import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { bundledAddOns, knownAddOns } from "../../../../provider/add-ons/catalogue";
import {
  applicationName,
  findAddOn,
  findDriverAddOn,
  findPdbRelease,
  findPodRule,
  findPrimaryRule,
  isLongLived,
  isPerNode,
} from "../../../../provider/add-ons/match";
import { isTrue } from "../../../../provider/add-ons/resources";
import { addOnSchema, resourceExpressions } from "../../../../provider/inputs/add-on-schema";
import type { AddOn } from "../../../../provider/model/add-on";
import { projectRoot } from "../../../../scripts/project-root";

/** A file in `samples`. `is` lists everything that is true of an object, and `owner` is its controller's kind. */
interface Samples {
  readonly pods?: {
    namespace?: string;
    labels?: Record<string, string>;
    carries?: string;
    owner?: string;
    is: string[];
    name?: string;
  }[];
  readonly pdbs?: { name: string; namespace?: string; owner?: string; release?: string }[];
  readonly resources?: { kind: string; is: string[] }[];
  /** Whether each driver is the add-on's. */
  readonly csiDrivers?: Record<string, boolean>;
  readonly ignoredGroups?: string[];
}

const dataDirectory = join(projectRoot(), "provider/add-ons/data");
const samplesDirectory = join(projectRoot(), "test/unit/provider/add-ons/samples");

const controllerOf = (kind: string | undefined) =>
  kind === undefined ? undefined : { kind, name: "owner" };

function assertPods({ name: addOn }: AddOn, { pods = [], pdbs = [] }: Samples): void {
  for (const { namespace = "default", labels = {}, owner, is, name, carries } of pods) {
    const pod = { namespace, name: "pod", labels, controller: controllerOf(owner) };
    const rule = findPodRule(bundledAddOns, pod);
    const facts = {
      member: findAddOn(bundledAddOns, pod)?.name === addOn,
      primary: findPrimaryRule(bundledAddOns, pod) !== undefined,
      longLived: isLongLived(bundledAddOns, pod),
      perNode: isPerNode(bundledAddOns, pod),
      stopsEarly: rule?.stopsEarly,
      idle: rule?.idle,
      leavesOnEviction: rule?.leavesOnEviction,
    };
    const found = Object.entries(facts).flatMap(([fact, holds]) => (holds ? fact : []));
    assert.deepEqual(found, is, JSON.stringify(pod));
    assert.equal(rule?.carries, carries);
    if (name !== undefined) assert.equal(applicationName(bundledAddOns, pod), name);
  }
  for (const { name, namespace = "default", owner, release } of pdbs) {
    const pdb = { namespace, name, controller: controllerOf(owner) };
    assert.equal(findPdbRelease(bundledAddOns, pdb, []), release, name);
  }
}

function assertResources({ resources: rules = [] }: AddOn, { resources = [] }: Samples): void {
  for (const rule of rules) {
    const samples = resources.filter(({ kind }) => kind === rule.kind);
    for (const sample of samples) {
      const found = resourceExpressions.filter((name) => isTrue(rule[name], sample));
      assert.deepEqual(found, sample.is, JSON.stringify(sample));
    }
    for (const name of resourceExpressions.filter((each) => rule[each] !== undefined)) {
      const results = new Set(samples.map(({ is }) => is.includes(name)));
      assert.equal(results.size, 2, `${rule.kind} needs samples for both results of ${name}`);
    }
  }
}

describe("the add-on catalogue", () => {
  for (const file of readdirSync(dataDirectory))
    it(`lists ${file}, which is valid, cites a source and agrees with its samples`, () => {
      const addOn = addOnSchema.parse(JSON.parse(readFileSync(join(dataDirectory, file), "utf8")));
      assert.deepEqual(
        bundledAddOns.filter(({ name }) => name === addOn.name),
        [addOn],
      );
      assert.ok(addOn.sources?.length);
      const path = join(samplesDirectory, file.replace(/json$/, "yaml"));
      const samples = parse(readFileSync(path, "utf8")) as Samples;
      for (const key of ["pods", "pdbs", "csiDrivers"] as const)
        assert.ok(addOn[key] === undefined || key in samples, `${key} has no samples`);
      assertPods(addOn, samples);
      assertResources(addOn, samples);
      for (const [driver, isOwn] of Object.entries(samples.csiDrivers ?? {}))
        assert.equal(findDriverAddOn(bundledAddOns, driver)?.name === addOn.name, isOwn, driver);
      assert.deepEqual(addOn.ignoredGroups, samples.ignoredGroups);
    });

  it("replaces a bundled add-on with the user's of the same name", () => {
    const own = { name: "Longhorn" };
    const known = knownAddOns({ addOns: [own] });
    assert.deepEqual(
      known.filter(({ name }) => name === own.name),
      [own],
    );
    assert.equal(known.length, bundledAddOns.length);
  });
});
