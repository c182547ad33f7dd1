import assert from "node:assert/strict";
import semver from "semver";
import { readCopy } from "../../../cli/rehearse/cluster-copy";
import { differenceInPlan } from "../../../cli/rehearse/run-scenario";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { previewUpgrade } from "../../../provider/lifecycle/engine/preview";
import { vanillaSchematic } from "../../../provider/model/images";
import { etcdVersion } from "../../../simulator/cluster/compatibility";
import { controlPlanesOf } from "../../../simulator/cluster/nodes";
import { runInVirtualTime } from "../../../simulator/in-process";
import { watchInvariants } from "../../../simulator/invariants";
import { assertRuns } from "../assertions";
import { startProcess } from "../runner/engine-process";
import { type CaseCluster, caseCluster } from "./case-cluster";

const on113 = { talosVersion: "1.13.0", kubernetesVersion: "1.36.1", workers: 1, workloads: [] };
const to114 = { upgradeType: "os", talosVersion: "1.14.1", kubernetesVersion: undefined };

/** The findings of a preview, and the copy of the cluster that `rehearse` would simulate. */
function inspect({ sim, files, clock }: CaseCluster, given: Properties) {
  const { dependencies } = startProcess({ sim, files, name: "preview", onLine: () => undefined });
  const parsed = parseRequest({ ...given, talosconfig: "none" }, dependencies.inputContext());
  assert.ok(parsed.kind === "request");
  const { request } = parsed;
  const read = async () => {
    const { snapshot, planned, matrix, findings } = await previewUpgrade(request, dependencies);
    const upgrade = { snapshot, plan: planned.plan, matrix, request, given };
    return { findings, copy: await readCopy(await dependencies.openCluster(request), upgrade) };
  };
  return runInVirtualTime({ clock }, read());
}

describe("a new minor of etcd", () => {
  it("is the only warning of a default cluster, and starts only when every member has 3.6.11 or later", async () => {
    const schematic = { id: vanillaSchematic, factory: "factory.talos.dev", extensions: [] };
    const cluster = caseCluster({ ...on113, schematic });
    const { sim, up } = cluster;
    const { findings } = await inspect(cluster, { ...to114, talosVersion: "1.14.2" });
    const warnings = findings.flatMap(({ code, severity }) => (severity === "note" ? [] : code));
    assert.deepEqual(warnings, ["etcd-minor-upgrade"]);
    const mixtures = new Set<string>();
    sim.listeners.add(() => {
      const running = controlPlanesOf(sim).map((node) => etcdVersion(node.running.talosVersion));
      const versions = semver.sort(running.map(({ server }) => server));
      if (semver.gte(versions.at(-1) ?? "", "3.7.0")) mixtures.add(versions[0] ?? "");
    });
    const invariants = watchInvariants(sim);
    assert.equal((await up(to114)).kind, "done");
    assert.deepEqual(invariants.finish(), []);
    assertRuns(sim, { talosVersion: "1.14.1", kubernetesVersion: "1.36.1" });
    assert.deepEqual([...mixtures], ["3.6.14", "3.7.1"]);
  });

  it("does not come with a pinned image, so one member needs no hazard and can go back", async () => {
    const etcdImage = "registry.k8s.io/etcd:v3.6.9";
    const cluster = caseCluster({ ...on113, controlPlanes: 1, etcdImage });
    const { up, lines } = cluster;
    const allow = ["control-plane-downtime", "downgrade"];
    const { copy } = await inspect(cluster, { ...to114, allow });
    assert.equal(await differenceInPlan(copy), undefined);
    assert.equal((await up({ ...to114, allow })).kind, "done");
    assert.doesNotMatch(lines.join("\n"), /etcd-minor/);
    assert.equal((await up({ ...to114, allow, talosVersion: "1.13.0" })).kind, "done");
  });
});
