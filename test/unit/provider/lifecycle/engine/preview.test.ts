import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { mock } from "node:test";
import { writeDurations } from "../../../../../provider/lifecycle/connect/durations-file";
import {
  type Preview,
  previewCache,
  previewUpgrade,
  volumePrefetch,
} from "../../../../../provider/lifecycle/engine/preview";
import type { Dependencies } from "../../../../../provider/lifecycle/connect/dependencies";
import type { Candidate } from "../../../../../provider/observe/find-candidates";
import { builtInMatrix } from "../../../../../provider/releases/matrix";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { type KubernetesNodeFacts, PortError } from "../../../../../provider/ports";
import type { TalosInspection, VolumeFacts } from "../../../../../provider/ports/inspection";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { fakeEnvironment, type FakeEnvironment } from "../support/fake-dependencies";
import { buildUpgradeState } from "../../state/build-record";

/** A Node of a cluster that runs Talos 1.12.0 and Kubernetes 1.34.1. */
const seen: KubernetesNodeFacts = {
  name: "cp-1",
  addresses: ["10.5.0.2"],
  role: "controlplane",
  ready: true,
  kubeletVersion: "1.34.1",
  osImage: "Talos (v1.12.0)",
  bootId: "b",
  systemUuid: "u",
  unschedulable: false,
  labels: {},
  annotations: {},
};

const running = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };

const candidate: Candidate = {
  name: "cp-1",
  address: "10.5.0.2",
  role: "controlplane",
  kubernetes: seen,
  problem: undefined,
  isOnlyDiscovered: false,
};

describe("previewUpgrade", () => {
  let sim: FakeEnvironment;

  beforeEach(async () => {
    sim = await fakeEnvironment();
  });

  afterEach(() => {
    sim.remove();
  });

  it("returns the snapshot and the plan, and closes the cluster", async () => {
    const { snapshot, planned } = await previewUpgrade(buildRequest(), sim.dependencies);
    assert.equal(snapshot, sim.snapshot);
    assert.equal(planned.plan.changes.length, 6);
    assert.equal(sim.calls.closed, 1);
  });

  it("runs preflight checks only for a plan that changes the cluster", async () => {
    const texts = { message: "It is cordoned.", remedy: "It stays so." };
    const finding = { code: "human-cordon", severity: "note", node: "cp-1", ...texts } as const;
    sim.findings = [finding];
    const { findings } = await previewUpgrade(buildRequest(), sim.dependencies);
    assert.deepEqual(findings[0], finding);
    assert.deepEqual((await previewUpgrade(buildRequest(running), sim.dependencies)).findings, []);
  });

  // The request, and the expected calls in order.
  const requested = ["BOOT of 10.5.0.2", "10.5.0.4", "BOOT of 10.5.0.4"];
  for (const [request, expected] of [
    [{}, ["observed"]],
    [
      { talosVersion: "1.13.0" },
      ["for 1.13.0", "10.5.0.2", "10.5.0.5", "observed", "with /bin/talosctl 1.13.0", ...requested],
    ],
    [
      { kubernetesVersion: "1.35.1" },
      ["for 1.12.0", "observed", "with /bin/talosctl 1.12.0", "10.5.0.2", ...requested],
    ],
  ] as const) {
    it(`prefetches what the preflight checks of ${JSON.stringify(request)} need, without duplicates`, async () => {
      const calls: string[] = [];
      const volumes = (address: string): Promise<VolumeFacts[]> => {
        calls.push(address);
        return Promise.resolve([{ label: `BOOT of ${address}`, sizeBytes: calls.length }]);
      };
      const dependencies: Dependencies = {
        ...sim.dependencies,
        openCluster: async (request) => {
          const { inspection, ...cluster } = await sim.dependencies.openCluster(request);
          return {
            ...cluster,
            inspection: { ...inspection, talos: { ...inspection.talos, volumes } },
            observe: (onCandidates) => {
              onCandidates?.([
                candidate,
                { ...candidate, address: "10.5.0.3", problem: "Talos discovery does not know it" },
                { ...candidate, address: "10.5.0.4", kubernetes: undefined },
                { ...candidate, address: "10.5.0.5" },
              ]);
              calls.push("observed");
              return Promise.resolve(sim.snapshot);
            },
          };
        },
        prepareTalosctl: ({ talosVersion = "" }) => {
          calls.push(`for ${talosVersion}`);
          return Promise.resolve(new Map([["/bin/talosctl", talosVersion]]));
        },
        preflight: async ({ ahead, cluster }) => {
          const [[path, version] = []] = [...((await ahead) ?? [])];
          calls.push(`with ${String(path)} ${String(version)}`);
          for (const address of ["10.5.0.2", "10.5.0.4"]) {
            const [volume] = await cluster.inspection.talos.volumes(address);
            calls.push(volume?.label ?? "");
          }
          return [];
        },
      };
      await previewUpgrade(buildRequest({ ...running, ...request }), dependencies);
      assert.deepEqual(calls, expected);
    });
  }

  it("closes the cluster on a failure too", async () => {
    const profile = join(sim.directory, "absent.yaml");
    await assert.rejects(
      previewUpgrade(buildRequest({ profile }), sim.dependencies),
      /no such file/,
    );
    assert.equal(sim.calls.closed, 1);
  });

  it("plans a profile update only if the profile has other versions", async () => {
    const profile = join(sim.directory, "profile.yaml");
    const kinds = async () => {
      const { planned } = await previewUpgrade(buildRequest({ profile }), sim.dependencies);
      return planned.plan.changes.map(({ kind }) => kind);
    };
    writeFileSync(profile, "talos: { version: 1.12.0, kubernetes_version: 1.34.1 }");
    assert.ok((await kinds()).includes("update-profile"));
    writeFileSync(profile, "talos: { version: 1.13.0, kubernetes_version: 1.35.1 }");
    assert.ok(!(await kinds()).includes("update-profile"));
  });
});

describe("previewCache", () => {
  let now: number;
  let taken: number;
  let cache: ReturnType<typeof previewCache>;
  const request = buildRequest();
  const take = (): Promise<Preview> => {
    taken += 1;
    const snapshot = buildSnapshot();
    const planned = makePlan(snapshot, request);
    return Promise.resolve({
      snapshot,
      planned,
      matrix: builtInMatrix,
      state: buildUpgradeState(snapshot),
      findings: [],
    });
  };

  beforeEach(() => {
    now = 1_000_000;
    taken = 0;
    cache = previewCache({ now: () => now });
  });

  it("keeps a preview for half a minute", async () => {
    const first = await cache.get(request, take);
    now += 30_000;
    assert.equal(await cache.get(buildRequest(), take), first);
    now += 1;
    await cache.get(request, take);
    assert.equal(taken, 2);
  });

  it("caches by request and credentials until it is cleared", async () => {
    const other = buildRequest({ talosVersion: "1.13.1" });
    const credentials = buildRequest({ talosconfig: { kind: "content", content: "a" } });
    for (const each of [request, other, credentials, request]) await cache.get(each, take);
    assert.equal(taken, 3);
    cache.clear();
    await cache.get(request, take);
    assert.equal(taken, 4);
  });

  it("caches failures", async () => {
    const fail = () => {
      taken += 1;
      return Promise.reject(new Error("away"));
    };
    await assert.rejects(cache.get(request, fail), /away/);
    await assert.rejects(cache.get(request, fail), /away/);
    assert.equal(taken, 1);
  });
});

const boot: VolumeFacts = { label: "BOOT", sizeBytes: 1_000 };

/** Records the addresses whose volumes are requested. */
function recordingInspection(
  requested: string[],
  respond: () => Promise<readonly VolumeFacts[]>,
): TalosInspection {
  return {
    bootedWithUpgradeTag: () => Promise.resolve(false),
    volumes: (address) => {
      requested.push(address);
      return respond();
    },
    manifests: () => Promise.resolve([]),
    access: () => ({ roles: ["os:admin"], expiresAt: 1 }),
  };
}

describe("prefetched volumes", () => {
  it("are requested in advance, and other nodes' on demand", async () => {
    const requested: string[] = [];
    const ahead = volumePrefetch(recordingInspection(requested, () => Promise.resolve([boot])));
    ahead.begin(["10.5.0.2", "10.5.0.3"]);
    assert.deepEqual(requested, ["10.5.0.2", "10.5.0.3"]);
    assert.deepEqual(await ahead.talos.volumes("10.5.0.3"), [boot]);
    assert.deepEqual(await ahead.talos.volumes("10.5.0.4"), [boot]);
    assert.deepEqual(requested, ["10.5.0.2", "10.5.0.3", "10.5.0.4"]);
  });

  it("leave the other reads as they are", async () => {
    const inspection = recordingInspection([], () => Promise.resolve([boot]));
    const { talos } = volumePrefetch(inspection);
    assert.deepEqual(await talos.manifests(), []);
    assert.deepEqual(talos.access(), inspection.access());
  });

  it("fail only when they are used", async () => {
    const gone = new PortError({ kind: "unreachable", message: "gone" });
    const ahead = volumePrefetch(recordingInspection([], () => Promise.reject(gone)));
    ahead.begin(["10.5.0.2", "10.5.0.3"]);
    // An unhandled rejection would fail this test.
    await setImmediate();
    await assert.rejects(ahead.talos.volumes("10.5.0.2"), gone);
  });
});

describe("the files that a preview reads", () => {
  let sim: FakeEnvironment;
  let directory: string;

  beforeEach(async () => {
    sim = await fakeEnvironment();
    directory = sim.directory;
  });

  afterEach(() => {
    sim.remove();
  });

  const previewWith = (settings: object) =>
    previewUpgrade(buildRequest({ backupDirectory: directory, ...settings }), sim.dependencies);

  it("has only the bundled data if there are no files", async () => {
    assert.deepEqual((await previewWith({})).matrix, builtInMatrix);
  });

  it("estimates with the last run's durations", async () => {
    const summary = async () => (await previewWith({})).planned.plan.lines[0];
    const before = await summary();
    const { clusterUid } = sim.snapshot;
    await writeDurations({ directory, clusterUid }, { workerMs: 9_000_000 }, systemFiles);
    assert.notEqual(await summary(), before);
  });

  it("includes the user's support matrix entries", async () => {
    const supportMatrix = join(directory, "matrix.yaml");
    const entry = "{ minor: 1.38, latest: 1.38.2, kubeletSkew: 3 }";
    writeFileSync(supportMatrix, `kubernetes:\n  - ${entry}\n`);
    const { matrix } = await previewWith({ supportMatrix });
    const found = matrix.kubernetes.find(({ minor }) => minor === "1.38");
    assert.deepEqual([found?.latest, found?.source], ["1.38.2", supportMatrix]);
  });

  it("names the file and every validation error in it", async () => {
    const supportMatrix = join(directory, "matrix.yaml");
    writeFileSync(supportMatrix, "kubernetes:\n  - { minor: 1.38, lates: 1.38.2 }\n");
    await assert.rejects(previewWith({ supportMatrix }), (error: Error) => {
      assert.match(error.message, /SUPPORT_MATRIX_UNUSABLE/);
      assert.match(error.message, /latest is missing/);
      assert.match(error.message, /did you mean "latest"/);
      return error.message.includes(supportMatrix);
    });
    const absent = join(directory, "absent.yaml");
    await assert.rejects(previewWith({ supportMatrix: absent }), /no such file/);
  });
});

const secret = "the key of the cluster";
const credential = { kind: "content", content: secret } as const;

describe("previewCache: what it keeps", () => {
  afterEach(() => {
    mock.restoreAll();
  });

  it("contains no credentials in its keys or previews", async () => {
    const sim = await fakeEnvironment();
    const request = buildRequest({ talosconfig: credential, kubeconfig: credential });
    const cache = previewCache(sim.dependencies.clock);
    const kept = mock.method(Map.prototype, "set");
    const preview = cache.get(request, () => previewUpgrade(request, sim.dependencies));
    const [key, entry] = kept.mock.calls[0]?.arguments ?? [];
    mock.restoreAll();
    assert.ok(
      isEntry(entry) && entry.preview === preview,
      "the cache keeps its previews in another way",
    );
    assert.match(String(key), /^[0-9a-f]{64}$/);
    const text = JSON.stringify([key, { ...entry, preview: await preview }]);
    assert.ok(!text.includes(secret));
    sim.remove();
  });
});

function isEntry(value: unknown): value is { readonly preview: unknown } {
  return typeof value === "object" && value !== null && "preview" in value;
}
