import assert from "node:assert/strict";
import {
  accessContent,
  accessPath,
  argumentNames,
  argumentsSchema,
  coerceArguments,
} from "../../../../provider/inputs/arguments-schema";
import { hazards } from "../../../../provider/model/request";
import { assertLike } from "../../../support/assert-like";
import { vanillaSchematicId } from "../../../support/snapshot-builder";

describe("argumentsSchema", () => {
  it("converts seconds to milliseconds, from numbers and strings", () => {
    const parsed = argumentsSchema.parse({
      timeouts: { nodeSeconds: "90", healthSeconds: 1 },
      drain: { timeoutSeconds: 30 },
    });
    assert.deepEqual(parsed.timeouts, { nodeSeconds: 90_000, healthSeconds: 1000 });
    assert.deepEqual(parsed.drain, { timeoutSeconds: 30_000 });
  });

  it("accepts a duration for every argument in seconds", () => {
    const paths = Object.entries(argumentNames).flatMap(([group, names]) =>
      names.filter((name) => name.endsWith("Seconds")).map((name) => [group, name] as const),
    );
    assert.ok(paths.length > 10);
    for (const [group, name] of paths)
      assert.deepEqual(argumentsSchema.parse({ [group]: { [name]: "2m" } }), {
        [group]: { [name]: 120_000 },
      });
  });

  it("accepts the default of workers.soakSeconds", () => {
    assert.equal(argumentsSchema.parse({ workers: { soakSeconds: 0 } }).workers?.soakSeconds, 0);
  });

  it("accepts a map of labels as a selector", () => {
    const labels = { "kubernetes.io/hostname": "w1", gpu: true, rack: 7, worker: null };
    const given = { nodeSelector: labels, overrides: [{ nodeSelector: labels }] };
    const nodeSelector = {
      matchLabels: { "kubernetes.io/hostname": "w1", gpu: "true", rack: "7", worker: "" },
    };
    assert.deepEqual(argumentsSchema.parse(coerceArguments(given)), {
      nodeSelector,
      overrides: [{ nodeSelector }],
    });
  });

  for (const nodeSelector of [
    { matchLabel: { pool: "batch" } },
    { matchLabels: "batch" },
    { pool: "a, b" },
    { pool: ["a"] },
    { pool: "batch", matchLabels: { zone: "a" } },
  ])
    it(`rejects the selector ${JSON.stringify(nodeSelector)}`, () => {
      assert.ok(!argumentsSchema.safeParse(coerceArguments({ nodeSelector })).success);
    });

  it("accepts only 64 hexadecimal digits as a schematic ID", () => {
    assert.ok(argumentsSchema.safeParse({ schematicId: "a1".repeat(32) }).success);
    assert.ok(!argumentsSchema.safeParse({ schematicId: "A1".repeat(32) }).success);
    assert.ok(!argumentsSchema.safeParse({ schematicId: "a1" }).success);
  });

  it("accepts a factory host with a port, but not a URL", () => {
    assert.ok(argumentsSchema.safeParse({ factory: "factory.local:8443" }).success);
    assert.ok(!argumentsSchema.safeParse({ factory: "https://factory.talos.dev" }).success);
  });
});

describe("invalid arguments", () => {
  const reasonOf = (raw: Record<string, unknown>): string => {
    const parsed = argumentsSchema.safeParse(raw);
    assert.ok(!parsed.success);
    assert.equal(parsed.error.issues.length, 1);
    return parsed.error.issues[0]?.message ?? "";
  };

  for (const parallel of [0, -1, 1.5, "101%", "0%", "all", []]) {
    it(`reject workers.parallel ${JSON.stringify(parallel)}`, () => {
      assertLike(reasonOf({ workers: { parallel } }), '… positive integer … "1%" … "100%"');
    });
  }

  it("report every invalid label selector in groups, with its index and all errors", () => {
    const groups = ["tier=front", "pool in ()", "  ", "a>1,-b"];
    const parsed = argumentsSchema.safeParse({ workers: { groups } });
    assertLike(
      parsed.error?.issues.map(({ path, message }) => [path.join("."), message]),
      [
        ["workers.groups.1", '… label selector: "pool in ()" … no value'],
        ["workers.groups.2", "is empty …"],
        ["workers.groups.3", '… label selector: "a>1" … numbers …; "-b" … key'],
      ],
    );
    assert.match(reasonOf({ workers: { groups: [] } }), /^is empty/);
  });

  it("accept every hazard, and list them all for an unknown one", () => {
    assert.deepEqual(
      argumentsSchema.parse({ allow: [...hazards] }).allow?.map(({ name }) => name),
      hazards,
    );
    assertLike(
      reasonOf({ allow: ["skip-minor-talos"] }),
      "is not a hazard … control-plane-downtime, skip-talos-minor, downgrade, etcd-minor-crossing, force-drain, unproven-backup, generic-image, prune-manifests, downgrade-manifests, cluster-changed, manual-step, small-boot-partition, downgrade-from:<Talos version>, and retry-fallback:<node name>",
    );
    assertLike(
      reasonOf({ allow: ["downgrades"] }),
      'is not a hazard … control-plane-downtime, skip-talos-minor, downgrade, etcd-minor-crossing, force-drain, unproven-backup, generic-image, prune-manifests, downgrade-manifests, cluster-changed, manual-step, small-boot-partition, downgrade-from:<Talos version>, and retry-fallback:<node name> … "downgrade"?',
    );
  });
});

describe("a schematic", () => {
  // The ID of the empty customization, as documented by factory.talos.dev.
  it("has the same ID from text and from an object", () => {
    const ids = ["customization: {}\n", { customization: {} }].map(
      (schematic) => argumentsSchema.parse({ schematic }).schematic?.id,
    );
    assert.deepEqual(ids, [vanillaSchematicId, vanillaSchematicId]);
  });

  it("is reported as a validation error if it is invalid", () => {
    const parsed = argumentsSchema.safeParse({ schematic: { customisation: {} } });
    assert.ok(!parsed.success);
    const [issue, ...others] = parsed.error.issues;
    assert.deepEqual([issue?.path, others], [["schematic"], []]);
    assert.match(issue?.message ?? "", /customisation/);
  });
});

describe("argumentNames", () => {
  it("lists the arguments of each group", () => {
    assert.deepEqual(argumentNames["workers"], ["parallel", "groups", "soakSeconds"]);
    assert.deepEqual(argumentNames["drain"], [
      "timeoutSeconds",
      "waitSeconds",
      "interrupt",
      "barePods",
      "localData",
      "leave",
      "surge",
      "taintWaitingNodes",
      "pauseSeconds",
      "kubelets",
    ]);
    for (const group of ["backup", "workers", "drain", "timeouts"])
      assert.ok(argumentNames[""]?.includes(group), group);
  });
});

const content = "context: demo\ncontexts:\n  demo:\n    key: c2VjcmV0\n";

describe("credential arguments", () => {
  it("reject a path given as content, and name the right argument", () => {
    const argument = accessContent("talosconfigPath");
    const paths = [
      "~/.talos/config",
      "/etc/talosconfig",
      "../talosconfig",
      "C:\\talos",
      "a/b.yaml",
    ];
    for (const path of paths) {
      assert.match(argument.safeParse(path).error?.message ?? "", /write it as talosconfigPath/);
    }
    for (const text of [content, JSON.stringify({ contexts: {} }), "contexts: {}", "[unknown]"]) {
      assert.ok(argument.safeParse(text).success, text);
    }
  });

  it("reject UTF-16 content", () => {
    const misread = Buffer.from(`\ufeff${content}`, "utf16le").toString("utf8");
    const { error } = accessContent("talosconfigPath").safeParse(misread);
    assertLike(
      error?.issues.map(({ message }) => message),
      ["is UTF-16 … UTF-8 …"],
    );
  });

  it("reject content given as a path, without quoting it", () => {
    const argument = accessPath("talosconfig");
    const inOneLine = JSON.stringify({ key: "c2VjcmV0" });
    const encoded = Buffer.from(content.repeat(20)).toString("base64");
    for (const text of [content, inOneLine, encoded]) {
      const message = argument.safeParse(text).error?.message ?? "";
      assert.match(message, /content of a file.* talosconfig/);
      assert.doesNotMatch(message, /c2VjcmV0/);
    }
    assert.ok(argument.safeParse("a directory/talosconfig").success);
  });
});
