import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { compileExpression } from "../../../../provider/health-checks/expression";
import type { Fields } from "../../../../provider/model/fields";
import { argumentsSchema } from "../../../../provider/inputs/arguments-schema";
import { projectRoot } from "../../../../scripts/project-root";
import { assertLike } from "../../../support/assert-like";

const problemOf = (expression: string, object: Fields): string | undefined => {
  const compiled = compileExpression(expression);
  if (compiled.kind === "invalid") return assert.fail(compiled.reason);
  const problem = compiled.problemWith(object);
  return problem && `${problem.verdict}${problem.details}`;
};

const condition = (type: string, status: string) => ({ type, status });

/** Each expression with a passing and a failing object, using the fields of the operators' CRDs. */
const validCases: readonly (readonly [string, string, Fields, Fields])[] = [
  [
    "Rook CephCluster (ceph.rook.io/v1, status.ceph)",
    'status.ceph.health == "HEALTH_OK"',
    { status: { ceph: { health: "HEALTH_OK" } } },
    { status: { ceph: { health: "HEALTH_WARN" } } },
  ],
  [
    "Rook CephCluster, warnings allowed",
    'status.ceph.health in ["HEALTH_OK", "HEALTH_WARN"]',
    { status: { ceph: { health: "HEALTH_WARN" } } },
    { status: { ceph: { health: "HEALTH_ERR" } } },
  ],
  [
    "CloudNativePG Cluster (postgresql.cnpg.io/v1)",
    "has(status.readyInstances) && status.readyInstances >= object.spec.instances",
    { spec: { instances: 3 }, status: { readyInstances: 3 } },
    { spec: { instances: 3 }, status: { readyInstances: 2 } },
  ],
  [
    "CloudNativePG Cluster before its first status",
    "has(status.readyInstances) && status.readyInstances >= object.spec.instances",
    { spec: { instances: 1 }, status: { readyInstances: 1 } },
    { spec: { instances: 1 } },
  ],
  [
    "Deployment (apps/v1)",
    "status.readyReplicas == status.replicas",
    { status: { readyReplicas: 2, replicas: 2 } },
    { status: { readyReplicas: 1, replicas: 2 } },
  ],
  [
    "Deployment by the types of its fields",
    "type(status.replicas) == int && type(status.selector) == string",
    { status: { replicas: 2, selector: "app=web" } },
    { status: { replicas: "2", selector: "app=web" } },
  ],
  [
    "StatefulSet (apps/v1)",
    "has(status.readyReplicas) && status.readyReplicas == spec.replicas && status.currentRevision == status.updateRevision",
    {
      spec: { replicas: 3 },
      status: { readyReplicas: 3, currentRevision: "a", updateRevision: "a" },
    },
    {
      spec: { replicas: 3 },
      status: { readyReplicas: 3, currentRevision: "a", updateRevision: "b" },
    },
  ],
  [
    "DaemonSet (apps/v1)",
    "status.numberReady == status.desiredNumberScheduled",
    { status: { numberReady: 5, desiredNumberScheduled: 5 } },
    { status: { numberReady: 4, desiredNumberScheduled: 5 } },
  ],
  [
    "Longhorn Volume (longhorn.io/v1beta2)",
    'status.state != "attached" || status.robustness == "healthy"',
    { status: { state: "attached", robustness: "healthy" } },
    { status: { state: "attached", robustness: "degraded" } },
  ],
  [
    "VolSync ReplicationSource (volsync.backube/v1alpha1) that is not synchronizing",
    '!status.conditions.exists(c, c.type == "Synchronizing" && c.status == "True")',
    { status: { conditions: [condition("Synchronizing", "False")] } },
    { status: { conditions: [condition("Synchronizing", "True")] } },
  ],
  [
    "Argo CD Application (argoproj.io/v1alpha1)",
    'status.health.status == "Healthy" && status.sync.status == "Synced"',
    { status: { health: { status: "Healthy" }, sync: { status: "Synced" } } },
    { status: { health: { status: "Progressing" }, sync: { status: "Synced" } } },
  ],
  [
    "Flux Kustomization (kustomize.toolkit.fluxcd.io/v1)",
    'status.conditions.filter(c, c.type == "Ready").all(c, c.status == "True")',
    { status: { conditions: [condition("Ready", "True"), condition("Healthy", "False")] } },
    { status: { conditions: [condition("Ready", "Unknown")] } },
  ],
  [
    "Node (v1) without pressure",
    'status.conditions.all(c, c.type == "Ready" || c.status == "False")',
    { status: { conditions: [condition("Ready", "True"), condition("DiskPressure", "False")] } },
    { status: { conditions: [condition("Ready", "True"), condition("DiskPressure", "True")] } },
  ],
  [
    "Strimzi Kafka (kafka.strimzi.io/v1beta2)",
    'status.conditions.exists(c, c.type == "Ready" && c.status == "True") && status.observedGeneration == metadata.generation',
    {
      metadata: { generation: 7 },
      status: { observedGeneration: 7, conditions: [condition("Ready", "True")] },
    },
    {
      metadata: { generation: 8 },
      status: { observedGeneration: 7, conditions: [condition("Ready", "True")] },
    },
  ],
  [
    "Job (batch/v1) that has finished",
    "has(status.completionTime) || (has(status.failed) && status.failed > 0)",
    { status: { completionTime: "2026-11-23T10:00:00Z" } },
    { status: { active: 1 } },
  ],
  [
    "PersistentVolumeClaim (v1) by its label and phase",
    '!("backup" in metadata.labels) || status.phase == "Bound"',
    { metadata: { labels: { backup: "yes" } }, status: { phase: "Bound" } },
    { metadata: { labels: { backup: "yes" } }, status: { phase: "Lost" } },
  ],
];

describe("health check expressions", () => {
  for (const [title, expression, good, bad] of validCases) {
    it(`evaluate a ${title}`, () => {
      assert.equal(problemOf(expression, good), undefined);
      assert.match(problemOf(expression, bad) ?? "", /^(?:is false|cannot be evaluated)/);
    });
  }

  it("report the values of the fields that they read", () => {
    assert.equal(
      problemOf('status.ceph.health == "HEALTH_OK"', {
        status: { ceph: { health: "HEALTH_WARN" } },
      }),
      'is false: status.ceph.health is "HEALTH_WARN"',
    );
    assert.equal(
      problemOf("status.readyInstnces == 3", { status: { readyInstances: 3 } }),
      "cannot be evaluated: field not found: readyInstnces: status.readyInstnces is missing",
    );
  });

  /** Invalid expressions, and the reason that the user sees. */
  const invalidCases: readonly (readonly [string, RegExp])[] = [
    ["status.phase = 'Ready'", /^is not valid CEL: line 1, column 14: /],
    ["status.phase ==", /^is not valid CEL: line 1, column \d+/],
    ["(status.phase == 'a'", /^is not valid CEL: line 1, column \d+/],
    ["status.phase == 'a' and true", /^is not valid CEL: line 1, column \d+/],
    [
      "stats.phase == 'Ready'",
      /unknown variable "stats" \(available: object, spec, status, metadata\)$/,
    ],
    ["self.status.phase == 'Ready'", /unknown variable "self"/],
    ["ready", /unknown variable "ready"/],
    ["status.conditions.exists(c, d.type == 'Ready')", /unknown variable "d"/],
  ];
  for (const [expression, reason] of invalidCases) {
    it(`refuse \`${expression}\``, () => {
      const compiled = compileExpression(expression);
      assert.match(compiled.kind === "invalid" ? compiled.reason : "", reason);
    });
  }

  it("fail if the result is not a boolean, or a function is unknown", () => {
    const object = { status: { phase: "Ready" } };
    assertLike(problemOf("status.phase", object), '… boolean: status.phase is "Ready"');
    assert.match(
      problemOf("isReady(status)", object) ?? "",
      /^cannot be evaluated: unbound function: isReady/,
    );
    assert.match(problemOf("status.phase > 3", object) ?? "", /^cannot be evaluated: /);
  });
});

const page = readFileSync(join(projectRoot(), "docs", "health-checks.md"), "utf8");
const examples = [...page.matchAll(/```yaml\n([^]*?)```/g)].map(
  ([, yaml = ""]) => (parse(yaml) as { config: object }).config,
);

const synchronizing = (status: string) => ({ conditions: [{ type: "Synchronizing", status }] });

/** A passing and a failing object for each kind in the docs. */
const objects: Readonly<Record<string, readonly [Fields, Fields]>> = {
  CephCluster: [
    { status: { ceph: { health: "HEALTH_OK" } } },
    { status: { ceph: { health: "HEALTH_WARN" } } },
  ],
  Volume: [
    { status: { state: "detached", robustness: "unknown" } },
    { status: { state: "attached", robustness: "degraded" } },
  ],
  Cluster: [
    { spec: { instances: 2 }, status: { readyInstances: 2 } },
    { spec: { instances: 2 }, status: {} },
  ],
  ReplicationSource: [{ status: synchronizing("False") }, { status: synchronizing("True") }],
  Job: [
    { metadata: { namespace: "backup" }, status: { succeeded: 1 } },
    { metadata: { namespace: "backup" }, status: { active: 1 } },
  ],
  Application: [
    { status: { health: { status: "Healthy" } } },
    { status: { health: { status: "Degraded" } } },
  ],
};

describe("docs/health-checks.md", () => {
  it("has only valid examples", () => {
    assert.ok(examples.length >= 3);
    for (const example of examples) {
      const parsed = argumentsSchema.safeParse(example);
      assert.deepEqual(parsed.error?.issues ?? [], []);
    }
  });

  it("has expressions that pass for healthy objects and fail for unhealthy ones", () => {
    const { healthChecks = [] } = argumentsSchema.parse(examples[0]);
    const kinds = healthChecks.flatMap((check) => {
      if (check.kind !== "object") return [];
      const compiled = compileExpression(check.expression);
      assert.ok(compiled.kind === "expression");
      const [good, bad] = objects[check.objectKind] ?? [{}, {}];
      assert.equal(compiled.problemWith(good), undefined, check.objectKind);
      assert.notEqual(compiled.problemWith(bad), undefined, check.objectKind);
      return check.objectKind;
    });
    assert.deepEqual(kinds, Object.keys(objects));
  });
});
