import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { render } from "../../../../provider/errors/render";
import type { ConfigurationFacts } from "../../../../provider/model/node";
import type { Finding } from "../../../../provider/model/plan";
import { observe } from "../../../../provider/observe/observe";
import { makePlan } from "../../../../provider/plan/make-plan";
import { PortError } from "../../../../provider/ports";
import {
  findingsOf,
  runPreflight,
  rules,
  sortFindings,
} from "../../../../provider/preflight/preflight";
import { inProcessPorts, runInVirtualTime } from "../../../../simulator/in-process";
import { virtualClock } from "../../../../simulator/cluster/clocks";
import {
  createCluster,
  type CreateClusterOptions,
} from "../../../../simulator/cluster/create-cluster";
import type { Defect } from "../../../../simulator/cluster/defects/defect";
import { injectDefect } from "../../../../simulator/cluster/defects/inject-defect";
import { assertLike } from "../../../support/assert-like";
import { buildFacts } from "../../../support/facts-builder";
import {
  buildPlacedPod,
  buildPlan,
  healthyCluster,
  inputOf,
  portsOf,
  type PreflightCluster,
} from "../../../support/preflight-cluster";
import { buildRequest, withoutSurge } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";
import { kubernetesMoves, nodeMoves } from "../../../../provider/preflight/facts";

const worker = "demo-worker-1";
const controlPlane = "demo-control-plane-2";
const dayMs = 24 * 3_600_000;

/** `blocker bare-pod demo-worker-1`, without a name where a finding is about the whole cluster. */
function summarize(findings: readonly Finding[]): string[] {
  return findings.map(({ severity, code, node }) => [severity, code, node ?? ""].join(" ").trim());
}

function assertFound(findings: readonly Finding[], expected: readonly string[]): void {
  const found = summarize(findings);
  for (const finding of expected) assert.ok(found.includes(finding), found.join("\n"));
  for (const { message, remedy } of findings)
    for (const sentence of [message, remedy]) assert.match(render(sentence), /^[\w"].*[^.]\.$/);
}

describe("runPreflight", () => {
  type Plant = (cluster: PreflightCluster) => Partial<PreflightCluster>;

  const withPod =
    (name: string, facts: Parameters<typeof buildPlacedPod>[1]): Plant =>
    ({ pods }) => ({ pods: [...pods, buildPlacedPod(name, facts)] });

  const withConfiguration =
    (facts: Partial<ConfigurationFacts>): Plant =>
    ({ snapshot }) => {
      const before = snapshot.nodes.find(({ name }) => name === worker)?.configuration;
      const plain = { images: {}, documentKinds: [], settings: [], installsExtensions: false };
      const configuration = { ...plain, shape: "a", ...before, ...facts };
      return { snapshot: withNode(snapshot, worker, { configuration }) };
    };

  const flags = ["pod-infra-container-image"];
  const settings = [
    { component: "kubelet", flags, featureGates: [], admissionPlugins: [] } as const,
  ];

  /** Cases that the simulated clusters below do not cover. */
  const planted: readonly (readonly [string, Plant, string])[] = [
    [
      "emptyDir data that must be kept",
      (cluster) => {
        const drain = { ...cluster.request.drain, localData: "refuse" } as const;
        const pod = withPod("scratch", { hasLocalData: true });
        return { ...pod(cluster), request: { ...cluster.request, drain } };
      },
      "blocker local-data",
    ],
    [
      "a read-only role",
      ({ access }) => ({ access: { ...access, roles: ["os:reader"] } }),
      "blocker role-too-weak",
    ],
    [
      "a kubelet image that only one node has",
      withConfiguration({ images: { kubelet: "registry.example.org/kubelet:v1.34.1" } }),
      "note kubelet-image-overridden",
    ],
    [
      "a flag that the requested Kubernetes has removed",
      withConfiguration({ settings }),
      `blocker setting-removed ${worker}`,
    ],
    ["Omni", withConfiguration({ documentKinds: ["SideroLinkConfig"] }), "blocker managed-by-omni"],
    [
      "a machine configuration that is rejected",
      () => ({ validationError: '"FancyConfig" "v1alpha1": not registered' }),
      "blocker configuration-rejected",
    ],
    [
      "a node that is ahead of the request",
      ({ snapshot }) => ({ snapshot: withNode(snapshot, worker, { talosVersion: "1.13.9" }) }),
      `warning node-ahead ${worker}`,
    ],
  ];

  for (const [name, plant, expected] of planted) {
    it(`finds ${name}`, async () => {
      const cluster = healthyCluster();
      assertFound(await runPreflight(inputOf({ ...cluster, ...plant(cluster) })), [expected]);
    });
  }

  it("finds all of them together, whatever the order of the cluster's lists", async () => {
    const cluster = planted.reduce(
      (before, [, plant]) => ({ ...before, ...plant(before) }),
      healthyCluster(),
    );
    const turned: PreflightCluster = {
      ...cluster,
      snapshot: { ...cluster.snapshot, nodes: cluster.snapshot.nodes.toReversed() },
      plan: {
        ...cluster.plan,
        changes: [...kubernetesMoves(cluster.plan), ...nodeMoves(cluster.plan).toReversed()],
      },
      pdbs: cluster.pdbs.toReversed(),
      pods: cluster.pods.toReversed(),
      capacities: cluster.capacities.toReversed(),
      renewals: cluster.renewals.toReversed(),
    };
    const findings = await runPreflight(inputOf(cluster));
    assertFound(
      findings,
      planted.map(([, , expected]) => expected),
    );
    assert.deepEqual(await runPreflight(inputOf(turned)), findings);
  });

  it("finds no problem in a healthy cluster, of many nodes or one", async () => {
    const snapshot = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const single = healthyCluster({ snapshot, pods: [], pdbs: [] });
    for (const cluster of [healthyCluster(), single])
      assert.deepEqual(summarize(await runPreflight(inputOf(cluster))), []);
  });

  /** A cluster whose pods cannot be listed. */
  const withoutPods = (cluster: PreflightCluster, error: Error) => {
    const ports = portsOf(cluster);
    const kubernetes = { ...ports.kubernetes, pods: () => Promise.reject(error) };
    return inputOf(cluster, { ports: { ...ports, kubernetes } });
  };

  it("makes no calls if nothing is upgraded", async () => {
    const cluster = healthyCluster({ plan: buildPlan(buildSnapshot(), { changes: [] }) });
    assert.deepEqual(await runPreflight(withoutPods(cluster, new Error("unexpected call"))), []);
  });

  it("reports forbidden reads and runs the other checks", async () => {
    const cluster = healthyCluster({ access: { roles: ["os:reader"], expiresAt: undefined } });
    const forbidden = new PortError({ kind: "not-permitted", message: "list pods: forbidden" });
    const findings = await runPreflight(withoutPods(cluster, forbidden));
    assert.deepEqual(summarize(findings), ["blocker permission-missing", "blocker role-too-weak"]);
    assertLike(findings[0]?.message, "The pods …: list pods: forbidden. …");
  });

  it("does not hide a bug of an adapter", async () => {
    await assert.rejects(
      runPreflight(withoutPods(healthyCluster(), new TypeError("bug"))),
      TypeError,
    );
  });

  it("reports no value from a machine configuration", async () => {
    // Output of talosctl 1.13.0 validate for a configuration with an unknown key.
    const reason =
      "error decoding document /v1alpha1/ (line 1): unknown keys found during decoding:\nmachine:\n    bogusKey: sup3rs3cret\n";
    const findings = await runPreflight(inputOf(healthyCluster({ validationError: reason })));
    assert.equal(JSON.stringify(findings).includes("sup3rs3cret"), false);
    assert.ok(findings[0]?.message.includes("bogusKey"));
  });
});

describe("the findings", () => {
  it("come from every rule, each registered once", () => {
    const directory = join(__dirname, "../../../../provider/preflight/rules");
    const declared = readdirSync(directory)
      .filter((file) => file.endsWith(".d.ts"))
      .flatMap((file) => readFileSync(join(directory, file), "utf8").split("export declare "))
      .flatMap((text) => /^function (\w+)\([^]*\): readonly Finding\[\];/.exec(text)?.[1] ?? []);
    assert.deepEqual(rules.map(({ name }) => name).toSorted(), declared.toSorted());
  });

  it("are sorted by severity, then cluster-wide before per-node, then by node name", () => {
    const cordoned = ["demo-worker-2", worker].reduce(
      (snapshot, name) => withNode(snapshot, name, { unschedulable: true }),
      buildSnapshot(),
    );
    const facts = buildFacts({
      snapshot: withNode(cordoned, "demo-worker-2", { talosVersion: "1.14.0" }),
      access: { roles: [], expiresAt: undefined },
      staleObjects: [{ namespace: "", name: "old", group: "", kind: "Namespace" }],
      pods: [],
    });
    assert.deepEqual(summarize(findingsOf(facts)), [
      "blocker role-too-weak",
      "warning node-ahead demo-worker-2",
      "note manifest-pruned",
      "note cordoned-by-human demo-worker-1",
      "note cordoned-by-human demo-worker-2",
    ]);
  });

  it("warn of the cordon of an interrupted talosctl, with the command that clears it", () => {
    const snapshot = withNode(buildSnapshot(), worker, {
      unschedulable: true,
      cordonedByTalosctl: true,
    });
    const findings = findingsOf(buildFacts({ snapshot, pods: [] }));
    assert.deepEqual(summarize(findings), [`warning cordoned-by-human ${worker}`]);
    assert.match(
      render(findings[0]?.remedy ?? ""),
      /^ +kubectl uncordon .* talos\.dev\/client-cordoned-$/m,
    );
  });

  it("can be sorted together with other findings", () => {
    const finding = { code: "a", node: undefined, message: "Seen.", remedy: "Act." } as const;
    const note = { ...finding, severity: "note" } as const;
    const blocker = { ...finding, severity: "blocker" } as const;
    assert.deepEqual(sortFindings([note, blocker]), [blocker, note]);
  });
});

/** The preflight findings for upgrading a simulated cluster by one Talos and one Kubernetes minor. */
async function preflightIn(
  defects: readonly Defect[],
  options: CreateClusterOptions = {},
): Promise<readonly Finding[]> {
  const clock = virtualClock();
  const versions = { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" };
  const sim = createCluster({ clusterName: "demo", ...versions, ...options }, clock);
  for (const defect of defects) injectDefect(sim, defect);
  const ports = inProcessPorts(sim, { talosctlVersion: "1.13.0" });
  const request = buildRequest(withoutSurge);
  const check = async (): Promise<readonly Finding[]> => {
    const snapshot = await observe(ports, request);
    return runPreflight({
      snapshot,
      plan: makePlan(snapshot, request).plan,
      request,
      ports: {
        talos: { ...ports.talos, ...ports.talosInspection },
        kubernetes: { ...ports.kubernetes, ...ports.kubernetesInspection },
        clock: ports.clock,
      },
      estimatedMs: 3_600_000,
    });
  };
  return runInVirtualTime({ clock }, check());
}

// Machine configuration problems are tested above, as is a role that cannot observe the cluster.
const api = { apiVersion: "example.k8s.io/v1beta1", resource: "examples", removedIn: "1.35" };
const cases: readonly (readonly [Defect, ...string[]])[] = [
  [
    { kind: "budget-without-disruptions", node: worker },
    `blocker drain-blocked-by-budget ${worker}`,
  ],
  [{ kind: "two-budgets", node: worker }, `blocker drain-has-many-budgets ${worker}`],
  [{ kind: "bare-pod", node: worker }, `blocker bare-pod ${worker}`],
  [{ kind: "data-on-node", node: worker, volume: "emptyDir" }, "blocker local-data"],
  [{ kind: "data-on-node", node: worker, volume: "hostPath" }, "blocker local-data"],
  [{ kind: "local-volume", node: worker }, `warning local-volume ${worker}`],
  [
    { kind: "long-grace-period", node: worker, seconds: 7_200 },
    `warning grace-period-too-long ${worker}`,
  ],
  [
    { kind: "no-room-elsewhere" },
    `warning no-room-elsewhere ${worker}`,
    "warning no-room-elsewhere demo-worker-2",
  ],
  [{ kind: "pinned-to-node", node: worker }, `warning no-room-elsewhere ${worker}`],
  [{ kind: "last-replicas", node: worker }, `warning last-replica ${worker}`],
  [{ kind: "etcd-alarm", node: controlPlane }, `blocker etcd-alarm ${controlPlane}`],
  [{ kind: "etcd-learner", node: controlPlane }, `blocker etcd-learner ${controlPlane}`],
  [
    { kind: "differing-member-list", node: controlPlane },
    `blocker etcd-member-lists-differ ${controlPlane}`,
  ],
  [{ kind: "missing-member", node: controlPlane }, `blocker etcd-member-missing ${controlPlane}`],
  [{ kind: "human-cordon", node: worker }, `note cordoned-by-human ${worker}`],
  [{ kind: "clock-skew", node: worker, skewMs: 60_000 }, `warning clock-skew ${worker}`],
  [{ kind: "clock-skew", node: worker, skewMs: -60_000 }, `warning clock-skew ${worker}`],
  [{ kind: "deprecated-api-in-use", ...api }, "warning removed-api-in-use"],
  [
    { kind: "small-boot-partition", node: worker, sizeBytes: 300 * 1024 ** 2 },
    `blocker boot-partition-small ${worker}`,
  ],
  [
    { kind: "missing-permission", verb: "create", resource: "leases" },
    "blocker permission-missing",
  ],
  [{ kind: "managed-elsewhere", by: "tuppr" }, "blocker managed-by-tuppr"],
  [{ kind: "managed-elsewhere", by: "cluster-api" }, "blocker managed-by-cluster-api"],
  [{ kind: "changed-object", object: "coredns" }, "note manifest-edit-kept"],
  [{ kind: "changed-object", object: "kube-proxy" }, "note manifest-edit-kept"],
  [{ kind: "stale-inventory-object", name: "old" }, "note manifest-pruned"],
];

describe("runPreflight on a simulated cluster", () => {
  const web = { namespace: "default", name: "web", replicas: 2, minAvailable: 1 };
  const soon = { roles: ["os:admin"], validForMs: 2 * dayMs };
  const clusters: readonly (readonly [string, CreateClusterOptions, readonly string[]])[] = [
    ["no problem in a healthy cluster", {}, []],
    ["no problem in a single-node cluster", { controlPlanes: 1, workers: 0, workloads: [] }, []],
    ["a certificate about to expire", { clientAccess: soon }, ["warning certificate-expires"]],
  ];
  for (const [title, options, expected] of clusters) {
    it(`finds ${title}`, async () => {
      assert.deepEqual(summarize(await preflightIn([], options)), expected);
    });
  }

  it("finds a PDB whose pods would fit only on tainted control-plane nodes", async () => {
    const findings = await preflightIn([], { workers: 1, workloads: [web] });
    assertFound(findings, [`blocker drain-has-no-place ${worker}`]);
  });

  for (const [defect, ...expected] of cases) {
    it(`finds ${JSON.stringify(defect)}`, async () => {
      assertFound(await preflightIn([defect]), expected);
    });
  }
});
