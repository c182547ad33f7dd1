import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { render } from "../../../../provider/errors/render";
import type { Fields } from "../../../../provider/model/fields";
import { rowsOf } from "../../../support/rows-of";
import { skipBecause } from "../../../support/skip-because";
import {
  exemptCommand,
  healthBaseline,
  healthRegressions,
  ignoreHealthAnnotation,
  isHealthIgnored,
} from "../../../../provider/workloads/resource-health";

function isAwaited(before: Fields, after: Fields): boolean {
  const baseline = healthBaseline(before);
  return baseline !== undefined && healthRegressions(baseline, after).length > 0;
}

/** A resource that wants three replicas. `Type=Status` is a condition, and the rest is YAML. */
function resource(cell = ""): Fields {
  const pattern = /(\w+)=(\w+)/g;
  const conditions = [...cell.matchAll(pattern)].map(([, type, status]) => ({ type, status }));
  const fields = parse(`{ ${cell.replace(pattern, "")} }`) as Fields;
  return { metadata: { generation: 2 }, spec: { replicas: 3 }, status: { conditions, ...fields } };
}

describe("the health of a custom resource", () => {
  for (const [before, after, expected] of rowsOf(`
    Ready=True                       | Ready=Unknown                     | waits
    Ready=True Warning=True          | Warning=True                      | waits
    Ready=True                       | Ready=True Degraded=True          | waits
    Ready=True DataHealthy=True      | Ready=True DataHealthy=False      | waits
    Ready=True ProxyReady=False      | Ready=False ProxyReady=False      | waits
    health: green                    | health: yellow                    | waits
    phase: Running                   | phase: Bootstrap                  | waits
    state: Steady                    | state: Rebuilding                 | waits
    store: { health: ok }            | store: { health: warn }           | waits
    readyReplicas: 3                 | readyReplicas: 2                  | waits
    Ready=True readyReplicas: 3      | Ready=True                        | waits
    Ready=True observedGeneration: 2 | Ready=True observedGeneration: 1  | waits
    Ready=True observedGeneration: 1 | Ready=True observedGeneration: 1  | continues
    Ready=False health: green        | Ready=False health: red           | continues
    phase: Creating                  | phase: Failed                     | continues
    phase: Running                   | phase: Ready                      | continues
    phase: Running                   | phase: Paused                     | continues
    state: led by a                  | state: led by b                   | continues
    Ready=True primary: a            | Ready=True primary: b             | continues
    Ready=True UpdateAvailable=True  | Ready=True UpdateAvailable=False  | continues
    Ready=True ProxyReady=True       | Ready=True                        | continues
    Ready=True                       | Ready=True ProxyReady=False       | continues
    Ready=True backupState: ok       | Ready=True backupState: Failed    | continues
    Ready=True ProxyReady=True       | Ready=True ProxyReady=False       | waits
    proxyState: ok                   |                                   | waits
    Ready=True proxyState: ok        | Ready=True                        | continues
    Ready=True                       | Ready=True proxyState: Failed     | continues
                                     | Ready=False                       | continues
    readyReplicas: 4                 | readyReplicas: 3                  | continues
  `))
    it(`${String(expected)} after "${String(before)}" became "${String(after)}"`, () => {
      assert.equal(isAwaited(resource(before), resource(after)), expected === "waits");
    });

  it("agrees with the labels of Argo CD's samples", function () {
    const variable = "PULUMI_TALOS_UPGRADE_CUSTOM_RESOURCES";
    const directory = process.env[variable];
    if (!directory) skipBecause(this, `${variable} names no directory of samples`);
    const samples = JSON.parse(readFileSync(join(directory, "statuses.json"), "utf8")) as {
      source: string;
      health: string;
      object: Fields;
    }[];
    const kindOf = (source: string): string => source.split("/testdata/")[0] ?? "";
    const healthy = samples.filter(({ health }) => health === "Healthy");
    const wrong = healthy.flatMap((before) =>
      samples
        .filter(({ source }) => kindOf(source) === kindOf(before.source))
        .filter(({ object, health }) => isAwaited(before.object, object) === (health === "Healthy"))
        .map(({ source }) => source),
    );
    // That one is green and Ready. It lacks a node, which the count of its pods shows.
    assert.deepEqual(wrong, [
      "elasticsearch.k8s.elastic.co/Elasticsearch/testdata/progressing.yaml",
    ]);
  });
});

// Baselines are stored, so a later release must use the same names.
describe("the baseline of a custom resource", () => {
  for (const [status, expected] of rowsOf(`
    Ready=True Degraded=False Other=True | condition Ready, condition Degraded
    phase: Running, role: primary        | status.phase
    ceph: { health: HEALTH_OK }          | status.ceph.health
    readyInstances: 3                    | the ready count
    ready: 3                             | the ready count
    Ready=True readyReplicas: 2          | none
    Ready=True mode: active              | condition Ready
    ready: true                          | none
    Ready=True observedGeneration: 2     | condition Ready, status.observedGeneration
    Ready=True observedGeneration: "2"   | condition Ready
    Ready=True state: Steady             | condition Ready
    Ready=True state: Rebuilding         | none
    observedGeneration: 2                | none
  `))
    it(`with ${String(status)}: ${String(expected)}`, () => {
      assert.equal(healthBaseline(resource(status))?.join(", ") ?? "none", expected);
    });

  const rows: readonly (readonly [Fields, readonly string[] | undefined])[] = [
    [{ spec: { instances: 2 }, status: { ready: 2 } }, ["the ready count"]],
    [{ status: { size: 2, ready: 2 } }, ["the ready count"]],
    [{ status: { replicas: 2, ready: 2 } }, ["the ready count"]],
    [{ status: { phase: "ok", ready: 2, observedGeneration: 1 } }, ["status.phase"]],
    [{ status: { conditions: [{ type: "Ready", status: true }, {}] } }, ["condition Ready"]],
    [{ status: { conditions: [{ type: "Ready", status: false }] } }, undefined],
  ];
  for (const [object, expected] of rows)
    it(`of ${JSON.stringify(object)}`, () => {
      assert.deepEqual(healthBaseline(object), expected);
    });

  it("is compared signal by signal", () => {
    const baseline = ["condition Ready", "status.phase"];
    const [worse = "", missing = "", ...others] = healthRegressions(
      baseline,
      resource("phase: Failed"),
    );
    assert.match(worse, /status\.phase.*Failed/);
    assert.match(missing, /condition Ready/);
    assert.deepEqual(others, []);
  });
});

describe("exempting a custom resource", () => {
  for (const [value, expected] of [
    ["true", true],
    ["false", false],
    [undefined, false],
  ] as const)
    it(`with the annotation ${String(value)}: ${expected}`, () => {
      const metadata = { annotations: { [ignoreHealthAnnotation]: value } };
      assert.equal(isHealthIgnored({ metadata }), expected);
    });

  for (const [namespace, scope] of [
    ["shop", " --namespace shop"],
    ["", ""],
  ] as const)
    it(`has a command for the namespace "${namespace}"`, () => {
      assert.equal(
        render(
          exemptCommand({ apiVersion: "example.org/v1", kind: "Store", namespace, name: "orders" }),
        ),
        `kubectl annotate store.example.org orders${scope} ${ignoreHealthAnnotation}=true`,
      );
    });
});
