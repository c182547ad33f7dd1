import assert from "node:assert/strict";
import {
  type PreflightDependencies,
  preflightUpgrade,
} from "../../../../../provider/lifecycle/engine/preflight-upgrade";
import {
  buildPlacedPod,
  healthyCluster,
  now,
  portsOf,
  type PreflightCluster,
} from "../../../../support/preflight-cluster";
import type { OpenCluster } from "../../../../../provider/lifecycle/connect/dependencies";
import { withAllowScope } from "../../../../../provider/plan/allow-scope";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { type CommandResult, PortError, type Talosctl } from "../../../../../provider/ports";
import type { KubernetesInspection } from "../../../../../provider/ports/inspection";
import { externalPort } from "../../../../../simulator/in-process/external-port";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { Fields } from "../../../../../provider/model/fields";
import type { Unresolved } from "../../../../../provider/model/unresolved";
import type { Repair } from "../../../../../provider/state/repair";
import { fixedMatrix } from "../../../../support/releases";
import { sampleError } from "../../../../support/sample-error";

const commandResult = (exitCode: number | undefined, stderr = ""): CommandResult => ({
  exitCode,
  signal: undefined,
  timedOut: exitCode === undefined,
  stdout: "",
  stderr,
  durationMs: 1,
});

const httpProbe = { scheme: "http", port: 80, path: "/", timeoutSeconds: 1 } as const;

interface Setup {
  readonly cluster?: PreflightCluster;
  readonly talosctl?: CommandResult | UpgradeError;
  readonly exists?: boolean;
  readonly repair?: Repair;
  readonly unresolved?: Unresolved;
  /** By kind. */
  readonly objects?: Readonly<Record<string, readonly Fields[]>>;
  readonly inspection?: Partial<KubernetesInspection>;
}

const planned = (changes: Partial<PreflightCluster> = {}): PreflightCluster =>
  healthyCluster({ plan: makePlan(buildSnapshot(), buildRequest()).plan, ...changes });

async function preflight({
  cluster = planned(),
  talosctl,
  exists = true,
  inspection,
  repair,
  unresolved,
  objects = {},
}: Setup = {}) {
  const { snapshot, plan, request } = cluster;
  const { talos, kubernetes } = portsOf({
    ...cluster,
    pods: cluster.pods.map((pod) => ({ ...pod, httpProbe })),
  });
  const open = {
    talos,
    kubernetes: {
      ...kubernetes,
      objects: ({ kind }: { kind: string }) => Promise.resolve(objects[kind]),
      probePod: () => Promise.resolve("reached"),
      dryRunCreation: () => Promise.resolve({ kind: "admitted", requester: "user" }),
    },
    inspection: {
      talos,
      kubernetes: { ...kubernetes, pdbsOver: () => kubernetes.pdbs(), ...inspection },
    },
  } as unknown as OpenCluster;
  const dependencies: PreflightDependencies = {
    clock: { now: () => now, sleep: () => Promise.resolve() },
    images: {
      registry: {
        exists: () => Promise.resolve(exists),
        architectures: () => Promise.resolve(["amd64"]),
      },
      factory: {
        schematic: () => Promise.resolve("customization: {}\n"),
        createSchematic: () => Promise.reject(new Error("preflight checks only read")),
        versions: () => Promise.resolve(["1.12.0", "1.13.0"]),
        brokenVersions: () => Promise.resolve([]),
        extensions: () => Promise.resolve([]),
      },
    },
    external: externalPort({ wait: () => Promise.resolve() }),
    withTalosctl: (_selection, work) => {
      if (talosctl instanceof UpgradeError) return Promise.reject(talosctl);
      const validateConfiguration = () => Promise.resolve(talosctl ?? commandResult(0));
      return work({ validateConfiguration } as unknown as Talosctl);
    },
  };
  const findings = await preflightUpgrade(
    {
      cluster: open,
      snapshot,
      plan,
      request: withAllowScope(request, snapshot, undefined),
      repair,
      unresolved,
      matrix: {
        ...fixedMatrix,
        advisories: fixedMatrix.advisories.filter(({ severity }) => severity !== "note"),
      },
    },
    dependencies,
  );
  return findings.map(({ severity, code }) => `${severity} ${code}`);
}

describe("preflightUpgrade", () => {
  it("finds no problem if the cluster, talosctl and registries are healthy", async () => {
    assert.deepEqual(await preflight(), []);
  });

  it("lists all pods once, and evaluates the PDBs over that list", async () => {
    const calls: unknown[] = [];
    const all = [buildPlacedPod("web")];
    const inspection: Setup["inspection"] = {
      pods: () => {
        calls.push("pods");
        return Promise.resolve(all);
      },
      pdbsOver: (pods) => {
        calls.push(pods);
        return Promise.resolve([]);
      },
    };
    await preflight({ inspection });
    assert.deepEqual(calls, ["pods", all]);
  });

  it("still reads the PDBs if the pods of the whole cluster may not be listed", async () => {
    const pods = () => Promise.reject(new PortError({ kind: "not-permitted", message: "no" }));
    assert.deepEqual(await preflight({ inspection: { pods } }), ["blocker permission-missing"]);
  });

  it("combines cluster and registry findings, blockers first", async () => {
    const cluster = planned({ access: { roles: ["os:reader"], expiresAt: undefined } });
    const findings = await preflight({ cluster, exists: false });
    assert.ok(findings.includes("blocker role-too-weak"));
    assert.ok(findings.includes("blocker image-missing"), findings.join());
    const severities = findings.map((finding) => finding.split(" ")[0]);
    assert.deepEqual(
      severities,
      severities.toSorted((a = "", b = "") => order.indexOf(a) - order.indexOf(b)),
    );
  });

  it("validates machine configurations with the target talosctl", async () => {
    const findings = await preflight({
      talosctl: commandResult(1, "1 error occurred:\n\t* wrong\n"),
    });
    assert.deepEqual([...new Set(findings)], ["blocker configuration-rejected"]);
  });

  it("treats a crashed talosctl as unknown, not as a rejection", async () => {
    for (const exitCode of [2, undefined]) {
      const findings = await preflight({ talosctl: commandResult(exitCode, "panic: …") });
      assert.deepEqual(findings, ["blocker not-rehearsed"]);
    }
  });

  it("refuses an upgrade without a talosctl to validate with, and runs the other checks", async () => {
    const missing = sampleError("TALOSCTL_MISSING", { values: { looked: "PATH" } });
    const cluster = planned({ access: { roles: ["os:reader"], expiresAt: undefined } });
    const findings = await preflight({ cluster, talosctl: missing });
    assert.deepEqual(findings, ["blocker role-too-weak", "blocker talosctl-unusable"]);
  });

  for (const [title, hopCount, expected] of [
    ["lets a begun hop finish", 1, "warning"],
    ["refuses a hop that follows a begun one", 2, "blocker"],
  ] as const)
    it(`${title} on storage that cannot be checked`, async () => {
      const { plan } = planned();
      const hops = plan.hops.slice(0, hopCount);
      const cluster = planned({ plan: { ...plan, hops } });
      const unresolved = { hopAtStart: { ...hops[0], nodes: [] } } as unknown as Unresolved;
      const driver = "linstor.csi.linbit.com";
      const objects = {
        CSIDriver: [{ metadata: { name: driver } }],
        PersistentVolume: [{ spec: { csi: { driver } } }],
      };
      const findings = await preflight({ cluster, unresolved, objects });
      assert.deepEqual(findings, [`${expected} storage-unchecked`]);
    });

  it("only warns about a missing talosctl in a repair", async () => {
    const talosctl = sampleError("TALOSCTL_MISSING", { values: { looked: "PATH" } });
    const repair = {
      kind: "replacement",
      replaces: undefined,
      precedes: "1.12.0",
      checks: [],
    } as const;
    assert.deepEqual(await preflight({ talosctl, repair }), ["warning talosctl-unusable"]);
  });
});

const order = ["blocker", "warning", "note"];
