import assert from "node:assert/strict";
import {
  findProject,
  isArgumentSetting,
  readStackSettings,
  stackArguments,
  type StackSetting,
} from "../../../../cli/plan/stack-file";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { assertLike } from "../../../support/assert-like";
import { memoryFiles } from "./memory-files";

describe("isArgumentSetting", () => {
  const names = ["drain", "nodes", "talosconfigPath", "domain", "worker", "drains", "after.stacks"];
  const unused = ["infra:nodes", "infra:talosconfigPath"];
  for (const [title, use, expected] of [
    ["an unknown program", undefined, "drain nodes talosconfigPath"],
    [
      "a program that reads them one by one",
      { namespaces: [], own: [], unused },
      "drain talosconfigPath",
    ],
    [
      "a program that passes on all but its own",
      { namespaces: ["infra"], own: ["infra:nodes", "infra:worker"], unused },
      "drain talosconfigPath drains after.stacks",
    ],
  ] as const)
    it(`selects the settings of ${title}`, () => {
      assert.equal(
        names.filter((name) => isArgumentSetting(`infra:${name}`, use)).join(" "),
        expected,
      );
    });
});

describe("findProject", () => {
  const find = (texts: Readonly<Record<string, string>>) =>
    findProject("/srv/cluster/stacks/Pulumi.dev.yaml", memoryFiles(texts));

  async function problemOf(texts: Readonly<Record<string, string>>): Promise<unknown> {
    const error = await find(texts).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    assert.ok(error instanceof UpgradeError);
    assert.equal(error.code, "STACK_FILE_UNUSABLE");
    return error.values;
  }

  it("takes the nearest project above the stack's file", async () => {
    const texts = { "/srv/cluster/Pulumi.yaml": "name: near", "/srv/Pulumi.yaml": "name: far" };
    assert.deepEqual(await find(texts), {
      name: "near",
      directory: "/srv/cluster",
    });
    assert.deepEqual(await find({ "/srv/Pulumi.yml": "name: far\nruntime: nodejs" }), {
      name: "far",
      directory: "/srv",
    });
  });

  it("uses the directory of main as the program directory", async () => {
    const directoryWith = async (main: string) =>
      (await find({ "/srv/Pulumi.yaml": `name: a\nmain: ${main}` })).directory;
    assert.equal(await directoryWith("program.js"), "/srv");
    assert.equal(await directoryWith("dist/index.js"), "/srv/dist");
    assert.equal(await directoryWith("infrastructure/"), "/srv/infrastructure");
    assert.equal(await directoryWith("/elsewhere/index.ts"), "/elsewhere");
    assert.equal(await directoryWith('""'), "/srv");
  });

  it("reports a missing or unreadable project", async () => {
    assertLike(await problemOf({}), {
      path: "/srv/cluster/stacks/Pulumi.dev.yaml",
      problem: "… no Pulumi.yaml …",
    });
    for (const text of ["", "[", "name: 3", "main: a"]) {
      assertLike(await problemOf({ "/srv/Pulumi.yaml": text }), {
        path: "/srv/Pulumi.yaml",
        problem: "… no name",
      });
    }
  });
});

const plain = (value: unknown): StackSetting => ({ kind: "plain", value });
const secure: StackSetting = { kind: "secure" };

const read = (settings: Readonly<Record<string, StackSetting>>, replaced: readonly string[] = []) =>
  stackArguments(new Map(Object.entries(settings)), "/srv/program", (name) =>
    replaced.includes(name),
  );

const reasonsOf = (...parts: Parameters<typeof read>) =>
  read(...parts).validationErrors.map(({ property, reason }) => `${property} ${reason}`);

describe("stackArguments", () => {
  it("resolves paths against the program directory", () => {
    const settings = {
      talosconfigPath: plain("access/talosconfig"),
      kubeconfigPath: plain("/etc/kubeconfig"),
      profile: plain("../profile.yaml"),
      supportMatrix: plain("matrix.yaml"),
      context: plain("access/talosconfig"),
    };
    assert.deepEqual(read(settings), {
      given: {
        talosconfigPath: "/srv/program/access/talosconfig",
        kubeconfigPath: "/etc/kubeconfig",
        profile: "/srv/profile.yaml",
        supportMatrix: "/srv/program/matrix.yaml",
        context: "access/talosconfig",
      },
      validationErrors: [],
    });
  });

  it("reads lists and objects that were set as JSON, and leaves other text", () => {
    const settings = {
      allow: plain('["downgrade"]'),
      nodes: plain("[cp-1"),
      drain: plain({ a: 1 }),
    };
    assert.deepEqual(read(settings).given, {
      allow: ["downgrade"],
      nodes: "[cp-1",
      drain: { a: 1 },
    });
  });

  it("names the flag to pass instead of a secret or a stack reference", () => {
    const settings = { talosconfig: secure, talosVersion: secure, backup: secure };
    assertLike(reasonsOf(settings), [
      "talosconfig … secret … --talosconfig <file>",
      "talosVersion … secret … --talos <version>",
      "backup … secret … copy of the file …",
    ]);
    assertLike(reasonsOf({ clusterStack: plain("org/project/prod") }), [
      "clusterStack … outputs … --talosconfig <file>",
    ]);
  });

  it("skips overridden settings and clusterStackOutputs", () => {
    const settings = {
      talosconfig: secure,
      clusterStack: plain("org/project/prod"),
      clusterStackOutputs: plain({ talosconfig: "config" }),
      context: plain("prod"),
    };
    assert.deepEqual(read(settings, ["talosconfig", "clusterStack"]), {
      given: { context: "prod" },
      validationErrors: [],
    });
  });
});

describe("readStackSettings", () => {
  function settingsOf(text: string): Record<string, unknown> {
    const read = readStackSettings(text, "project");
    if (read.kind === "unusable") throw new Error(read.problem);
    return Object.fromEntries(
      [...read.settings].map(([name, setting]) => [
        name,
        setting.kind === "secure" ? "SECURE" : setting.value,
      ]),
    );
  }

  const problemOf = (text: string) => {
    const read = readStackSettings(text, "project");
    return read.kind === "unusable" ? read.problem : undefined;
  };

  it("reads scalars as written, and parses lists and objects", () => {
    const text = `
encryptionsalt: v1:abc
config:
  project:talosVersion: 1.30
  project:kubernetesVersion: "1.35.1"
  project:allow:
    - downgrade
  project:workers:
    parallel: 2
  project:drain: {"timeoutSeconds": 600}
  other:talosVersion: 1.0.0
`;
    assert.deepEqual(settingsOf(text), {
      talosVersion: "1.30",
      kubernetesVersion: "1.35.1",
      allow: ["downgrade"],
      workers: { parallel: 2 },
      drain: { timeoutSeconds: 600 },
    });
  });

  it("assigns keys without a namespace to the project (pulumi v3.259.0 sdk/go/common/workspace/loaders.go)", () => {
    assert.deepEqual(settingsOf("config: { talosVersion: 1.13.0, aws:region: eu }"), {
      talosVersion: "1.13.0",
    });
  });

  it("falls back to the namespace that sets the versions", () => {
    const text = "config: { project:domain: a, cluster:talosVersion: 1.13.0, cluster:nodes: [a] }";
    assert.deepEqual(settingsOf(text), { talosVersion: "1.13.0", nodes: ["a"] });
  });

  it("detects secrets, including nested ones", () => {
    const text = `
config:
  project:talosconfig: { secure: v1:xyz }
  project:backup: { directory: { secure: v1:xyz } }
  project:nodes: [a, { secure: v1:xyz }]
  project:context: secure
`;
    assert.deepEqual(settingsOf(text), {
      talosconfig: "SECURE",
      backup: "SECURE",
      nodes: "SECURE",
      context: "secure",
    });
  });

  it("reports why a file is not a stack configuration", () => {
    assertLike(problemOf("config: ["), "… YAML: line 1, column 10 (bad indent)");
    for (const text of ["", "a", "other: 1", "config:", "config: text", "config: []"]) {
      assertLike(problemOf(text), "… no config section …", text);
    }
  });

  it("rejects circular aliases and excessive nesting", () => {
    assertLike(problemOf("config: &a [*a]"), "… YAML");
    assertLike(problemOf("config: *nobody"), "… YAML");
    assertLike(problemOf("[".repeat(10_000)), "… nested …");
  });
});
