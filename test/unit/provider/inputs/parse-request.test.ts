import assert from "node:assert/strict";
import fc from "fast-check";
import { parse } from "yaml";
import { render } from "../../../../provider/errors/render";
import { defaultDrain } from "../../../../provider/inputs/defaults";
import { argumentNames } from "../../../../provider/inputs/arguments-schema";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { unknownValue } from "../../../../provider/inputs/unknown-values";
import type { Request } from "../../../../provider/model/request";
import { assertLike } from "../../../support/assert-like";
import { buildRequest, allowing } from "../../../support/request-builder";
import { rowsOf } from "../../../support/rows-of";
import { vanillaSchematicId } from "../../../support/snapshot-builder";
import { inputContext, minimalInputs } from "./minimal-inputs";
import { bundledPatch } from "../../../support/releases";

describe("parse request", () => {
  function requestOf(raw: Record<string, unknown>): Request {
    const parsed = parseRequest(raw, inputContext);
    assert.equal(parsed.kind, "request", JSON.stringify(parsed));
    return parsed.request;
  }

  function propertiesOf(raw: Record<string, unknown>): string[] {
    const parsed = parseRequest(raw, inputContext);
    assert.equal(parsed.kind, "invalid", JSON.stringify(parsed));
    return parsed.validationErrors.map(({ property }) => property);
  }

  describe("parseRequest", () => {
    const keyPath = "/home/operator/config/backup-key.txt";
    const defaultRequest = buildRequest({
      backupDirectory: "/home/operator/state/backups",
      previousBackupDirectory: "/srv/program/talos-backups",
      backupStorage: { ...buildRequest().backupStorage, keyPath },
    });

    it("fills in every default", () => {
      assert.deepEqual(requestOf(minimalInputs), defaultRequest);
    });

    it("reads every argument", () => {
      const request = requestOf({
        talosVersion: "v1.13.0",
        kubernetesVersion: "v1.35.1",
        upgradeType: "both",
        talosconfig: "context: demo",
        context: "demo",
        kubeconfigPath: "kubeconfig",
        schematicId: "ab".repeat(32),
        factory: "factory.local",
        nodes: ["cp-1", "cp-1", "10.5.0.3"],
        profile: "cluster.yaml",
        supportMatrix: "matrix.yaml",
        backup: { directory: "/mnt/backups", proof: "checksum" },
        workers: { parallel: "25%" },
        drain: { timeoutSeconds: "60", barePods: "refuse", localData: "refuse" },
        timeouts: {
          healthSeconds: 1,
          backupSeconds: 2,
          kubernetesSeconds: 3,
          nodeSeconds: 4,
          verifySeconds: 5,
          runSeconds: 6,
        },
        lease: { name: "ours", namespace: "upgrades", durationSeconds: "30", waitSeconds: 7 },
        allow: ["prune-manifests@1.35.1", "prune-manifests@v1.35.1"],
        onUnreachable: "fail",
        __urn: "urn:pulumi:dev::demo::talos:TalosClusterVersion::demo",
      });
      assert.deepEqual(
        request,
        buildRequest({
          talosconfig: { kind: "content", content: "context: demo" },
          context: "demo",
          kubeconfig: { kind: "path", path: "kubeconfig" },
          schematicId: "ab".repeat(32),
          factory: "factory.local",
          nodes: ["cp-1", "10.5.0.3"],
          profile: "cluster.yaml",
          supportMatrix: "matrix.yaml",
          backupDirectory: "/mnt/backups",
          backupStorage: {
            keyPath,
            stores: [],
            required: 1,
            encryption: undefined,
            maxAgeMs: undefined,
            retention: undefined,
          },
          backupVerification: "checksum",
          workersParallel: { kind: "percent", percent: 25 },
          drain: { ...defaultDrain, timeoutMs: 60_000, localData: "refuse" },
          timeouts: {
            healthMs: 1000,
            backupMs: 2000,
            kubernetesMs: 3000,
            nodeMs: 4000,
            verifyMs: 5000,
            recoveryMs: 5000,
            runMs: 6000,
          },
          lease: { name: "ours", namespace: "upgrades", durationMs: 30_000, waitMs: 7_000 },
          allow: allowing("prune-manifests@1.35.1"),
          onUnreachable: "fail",
          urn: "urn:pulumi:dev::demo::talos:TalosClusterVersion::demo",
        }),
      );
    });

    it("ignores engine and computed properties", () => {
      const request = requestOf({
        ...minimalInputs,
        __provider: "pointer",
        __defaults: [],
        plan: ["upgrade Talos"],
        profile: null,
      });
      assert.deepEqual(request, defaultRequest);
    });

    it("reports all validation errors at once, in argument order", () => {
      assert.deepEqual(
        propertiesOf({
          talosVersion: "latest",
          kubernetesVersion: "1.35",
          talosVerison: "1.13.0",
          upgradeType: "both",
          talosconfig: "content",
          talosconfigPath: "path",
          workers: { parallel: 0 },
          timeouts: { nodeSeconds: -1, nodeSecond: 5 },
          backup: { directory: "/tmp/backups" },
          lease: { name: "Ours", namespace: "a.b", durationSeconds: 14, waitSeconds: -1, wait: 5 },
          allow: ["everything"],
        }),
        [
          "talosVersion",
          "kubernetesVersion",
          "talosconfig",
          "backup.directory",
          "workers.parallel",
          "timeouts.nodeSeconds",
          "timeouts.nodeSecond",
          "lease.name",
          "lease.namespace",
          "lease.durationSeconds",
          "lease.waitSeconds",
          "lease.wait",
          "allow[0]",
          "talosVerison",
        ],
      );
    });

    it("computes the ID of a schematic that is given as a customization", () => {
      const request = requestOf({ ...minimalInputs, schematic: "customization: {}\n" });
      assert.equal(request.schematicId, vanillaSchematicId);
      assert.deepEqual(request.schematic?.extensions, []);
    });

    it("includes a fix in each validation error", () => {
      const parsed = parseRequest(
        {
          talosVersion: "1.13.0+abc",
          kubernetesVersion: "1.36.0-rc.1",
          talosconfigPath: "talosconfig",
          workers: { parallel: "101%" },
          schematic: {},
          schematicId: "ab".repeat(32),
          supportMatrix: "",
        },
        inputContext,
      );
      assertLike(parsed.kind === "invalid" ? parsed.validationErrors : [], [
        {
          property: "talosVersion",
          reason: '"1.13.0+abc" … suffix … "1.13.0"',
        },
        {
          property: "kubernetesVersion",
          reason: `"1.36.0-rc.1" … pre-release … "${bundledPatch("kubernetes", "1.36")}"`,
        },
        {
          property: "schematic",
          reason: "cannot … schematicId …",
        },
        {
          property: "supportMatrix",
          reason: "is empty …",
        },
        {
          property: "workers.parallel",
          reason: '… positive integer … "1%" … "100%"',
        },
      ]);
    });

    it("ignores a version that the upgrade type does not need", () => {
      const request = requestOf({ ...minimalInputs, upgradeType: "k8s", talosVersion: "old" });
      assert.equal(request.talosVersion, undefined);
      assert.equal(request.kubernetesVersion, "1.35.1");
    });

    // Arguments added to the minimal inputs (~ removes one), and the rejected properties.
    const wrong = rowsOf(`
      needs both versions             | talosVersion: ~, kubernetesVersion: ~ | talosVersion kubernetesVersion
      needs Talos for os              | talosVersion: ~, kubernetesVersion: ~, upgradeType: os | talosVersion
      needs Kubernetes for k8s        | talosVersion: ~, kubernetesVersion: ~, upgradeType: k8s | kubernetesVersion
      does not guess the versions for an invalid type | talosVersion: "1", kubernetesVersion: ~, upgradeType: k8 | talosVersion upgradeType
      needs a talosconfig             | talosconfigPath: ~ | talosconfig
      accepts only one talosconfig           | talosconfig: "context: demo" | talosconfig
      accepts only one kubeconfig            | kubeconfig: "kind: Config", kubeconfigPath: kubeconfig | kubeconfig
      accepts only one schematic             | schematic: { customization: {} }, schematicId: ${vanillaSchematicId} | schematic
      accepts an image alone            | installerImage: registry.local/installer, schematic: { customization: {} } | installerImage
      reports each argument that an image excludes | installerImage: registry.local/installer, schematicId: ${vanillaSchematicId}, factory: factory.local | installerImage installerImage
      reports a backup directory of the wrong type once | backup: { directory: [7] } | backup.directory
      reports an empty backup directory once | backup: { directory: " " } | backup.directory
      reports a backup that is not an object | backup: here | backup
    `);
    for (const [title = "", given = "", properties] of wrong) {
      it(title, () => {
        const raw = { ...minimalInputs, ...(parse(`{ ${given} }`) as object) };
        assert.equal(propertiesOf(raw).join(" "), properties);
      });
    }
  });

  for (const [pauseSeconds, nodePauseMs, count] of [
    [60, 60_000, 1],
    [0, undefined, 3],
  ] as const)
    it(`upgrades ${count} of 3 parallel workers at once with a pause of ${pauseSeconds} s`, () => {
      const request = requestOf({
        ...minimalInputs,
        workers: { parallel: 3 },
        drain: { pauseSeconds },
      });
      assert.deepEqual(
        [request.nodePauseMs, request.workersParallel],
        [nodePauseMs, { kind: "count", count }],
      );
    });

  const command = [{ command: ["true"] }];
  const quarter = { kind: "percent", percent: 25, isDefault: true };
  const one = { kind: "count", count: 1 };
  // prettier-ignore
  for (const [title, given, expected] of [
    ["no setting", {}, quarter],
    ["a node hook that is a webhook", { hooks: { afterNode: [{ webhook: "https://chat.example/hook" }] } }, quarter],
    ["a command before the run", { hooks: { beforeRun: command } }, quarter],
    ["a command before each node", { hooks: { beforeNode: command } }, one],
    ["a command after each node", { hooks: { afterNode: command } }, one],
    ["a pause", { drain: { pauseSeconds: 60 } }, one],
    ["no storage checks", { storage: "off" }, one],
    ["a value and a command", { workers: { parallel: 3 }, hooks: { afterNode: command } }, { kind: "count", count: 3 }],
  ] as const)
    it(`limits the waves of workers with ${title}`, () => {
      assert.deepEqual(requestOf({ ...minimalInputs, ...given }).workersParallel, expected);
    });

  /** Arguments whose fields depend on each other. */
  const demanding: Readonly<Record<string, unknown>> = {
    nodes: ["cp-1", "cp-2"],
    allow: ["downgrade@1.13.0"],
    workers: { parallel: 2, groups: ["zone=a"] },
    drain: { leave: { matchExpressions: [{ key: "app", operator: "In", values: ["cache"] }] } },
    maintenanceWindows: [{ days: ["sat"], start: "22:00", end: "05:00" }],
    backup: {
      stores: [
        { kind: "s3", bucket: "backups", serverSideEncryption: "kms", kmsKeyId: "key" },
        { kind: "module", module: "./store.js", options: { token: "t" } },
      ],
      storesRequired: 2,
      retention: { newest: 3 },
    },
    healthChecks: [
      { apiVersion: "v1", kind: "Pod", expr: "true" },
      { prometheus: { url: "http://metrics", query: "up", expect: { below: 5 } } },
      { command: ["./check", "it"] },
    ],
    hooks: { beforeRun: [{ command: ["./notify"] }], afterRun: [{ webhook: "https://chat/hook" }] },
    silences: { alertmanager: "http://alerts", matchers: ["alertname=Down"] },
  };

  function pathsIn(value: unknown, keyPath: readonly string[] = []): (readonly string[])[] {
    if (typeof value !== "object" || value === null) return [keyPath];
    const parts = Object.entries(value).flatMap(([name, part]) =>
      pathsIn(part, [...keyPath, name]),
    );
    return keyPath.length === 0 ? parts : [keyPath, ...parts];
  }

  function withUnknown(
    value: unknown,
    [name, ...rest]: readonly string[],
  ): Record<string, unknown> {
    if (name === undefined) return unknownValue as never;
    const copy = structuredClone(value) as Record<string, unknown>;
    return Object.assign(copy, { [name]: withUnknown(copy[name], rest) });
  }

  describe("unknown inputs", () => {
    it("make the request unknown, for every argument and at any depth", () => {
      for (const name of argumentNames[""] ?? []) {
        const parsed = parseRequest({ ...minimalInputs, [name]: unknownValue }, inputContext);
        const isConflict = ["talosconfig", "endpoints"].includes(name);
        assert.equal(parsed.kind, isConflict ? "invalid" : "unknown", name);
      }
      const complete = { ...minimalInputs, ...demanding };
      assert.equal(parseRequest(complete, inputContext).kind, "request");
      for (const keyPath of pathsIn(demanding)) {
        const path = keyPath.join(".");
        assert.equal(
          parseRequest(withUnknown(complete, keyPath), inputContext).kind,
          "unknown",
          path,
        );
      }
    });

    it("may be a profile that provides the versions", () => {
      const { talosconfigPath } = minimalInputs;
      const raw = { talosconfigPath, profile: unknownValue, profileSchematic: true };
      assert.equal(parseRequest(raw, inputContext).kind, "unknown");
    });

    it("do not hide validation errors in other arguments", () => {
      assert.deepEqual(
        propertiesOf({
          talosVersion: unknownValue,
          kubernetesVersion: "1.35",
          talosconfig: unknownValue,
          nodes: [unknownValue, 7.5],
        }),
        ["kubernetesVersion", "nodes[1]"],
      );
    });

    it("are ignored in engine and computed properties", () => {
      assert.equal(
        parseRequest({ ...minimalInputs, plan: unknownValue }, inputContext).kind,
        "request",
      );
    });
  });

  describe("parseRequest on arbitrary input", () => {
    const names = [
      ...(argumentNames[""] ?? []),
      "plan",
      "__urn",
      "directory",
      "parallel",
      "__proto__",
    ];
    const key = fc.oneof(fc.constantFrom(...names), fc.string());
    const value = fc.letrec((tie) => ({
      value: fc.oneof(
        { depthSize: "small" },
        fc.constantFrom<unknown>(unknownValue, null, undefined, Number.NaN, "1.13.0", "25%"),
        fc.jsonValue(),
        fc.array(tie("value"), { maxLength: 3 }),
        fc.dictionary(key, tie("value"), { maxKeys: 4 }),
      ),
    })).value;

    it("never throws, and every validation error has a property and a reason", () => {
      fc.assert(
        fc.property(fc.dictionary(key, value), (raw) => {
          const parsed = parseRequest(raw, inputContext);
          if (parsed.kind !== "invalid") return;
          assert.ok(parsed.validationErrors.length > 0);
          for (const { property, reason } of parsed.validationErrors) {
            assert.equal(typeof property, "string");
            assert.match(render(reason), /\S/);
          }
        }),
      );
    });

    it("rejects unbounded nesting and names the argument", () => {
      let deep: unknown = [];
      for (let depth = 0; depth < 20_000; depth += 1) deep = [deep];
      assert.deepEqual(propertiesOf({ ...minimalInputs, schematic: deep, nodes: deep }), [
        "schematic",
        "nodes",
      ]);
    });
  });

  /** Invalid for every argument, and not recognized by `redact`. */
  const secret = "hunter2 !*";

  describe("the validation errors of parseRequest", () => {
    const misplaced = rowsOf(`
      a version               | talosVersion: SECRET
      a share                 | workers: { parallel: SECRET }
      a number                | backup: { retention: { newest: SECRET } }
      a time of day           | maintenanceWindows: [{ start: SECRET, end: SECRET }]
      a hazard                | allow: [SECRET]
      a duration              | healthChecks: [{ command: ["true"], timeout: SECRET }]
      a header name           | silences: { alertmanager: "http://am", matchers: [a=b], headers: { SECRET: a } }
      a header value          | silences: { alertmanager: "http://am", matchers: [a=b], headers: { A: SECRET, B: ü } }
      a matcher               | silences: { alertmanager: "http://am", matchers: [SECRET] }
      a profile's path        | profile: "password:\\n  hunter2 !*"
      a matrix' path          | supportMatrix: "password:\\n  hunter2 !*"
      a backup directory       | backup: { directory: "/tmp/\\nhunter2 !*" }
      a store directory        | backup: { stores: [{ kind: folder, directory: "/tmp/\\nhunter2 !*" }] }
      a bucket URL as directory | backup: { directory: "s3://key:hunter2@backups" }
      a passphrase's path     | backup: { encryption: { passphrasePath: "\\nhunter2 !*\\n." } }
      a name in a schematic   | schematic: "customization: { meta: [{ key: 10, value:hunter2!* }] }"
    `);
    for (const [keyPath = "", given = ""] of misplaced) {
      it(`do not quote a secret given as ${keyPath}`, () => {
        const yaml = given.replaceAll("SECRET", `"${secret}"`);
        const raw = { ...minimalInputs, ...(parse(`{ ${yaml} }`) as object) };
        const parsed = parseRequest(raw, inputContext);
        assert.ok(parsed.kind === "invalid", parsed.kind);
        assert.doesNotMatch(JSON.stringify(parsed.validationErrors), /hunter2/);
      });
    }
  });
});
