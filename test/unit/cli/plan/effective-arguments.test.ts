import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type EffectiveArguments,
  readEffectiveArguments,
} from "../../../../cli/plan/effective-arguments";
import { findStack } from "../../../../cli/plan/find-stack";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { redact } from "../../../../provider/errors/redact";
import type { Fields } from "../../../../provider/model/fields";
import { tempDirectory } from "../../../support/temp-directory";
import { given } from "../command-line/given";

interface Stack {
  readonly settings?: Fields;
  readonly resources?: readonly Fields[];
  readonly pending?: Fields;
  readonly flags?: Readonly<Record<string, string>>;
  /** Its secrets cannot be decrypted. */
  readonly isLocked?: boolean;
  readonly onNotice?: (notice: unknown) => void;
}

const type = "pulumi-nodejs:dynamic/talos:Talos";
const encrypted = { encryption: { recipients: ["age1"] } };
const plain = { directory: "backups" };

function secret(value: unknown): Fields {
  return { "4dabf18193072939515e22adb298388d": "secret", plaintext: JSON.stringify(value) };
}

/** Inputs that the program has set, and those that it has passed on from the settings. */
function inputsOf(own: Fields, passed: Fields = {}): Fields {
  const origins: Record<string, readonly string[]> = {};
  for (const name of Object.keys(own)) origins[name] = [];
  for (const name of Object.keys(passed)) origins[name] = [`infra:${name}`];
  return { ...own, ...passed, __origins: origins };
}

const stored = (own: Fields, passed?: Fields): Fields[] => [{ inputs: inputsOf(own, passed) }];

function fakePulumi({ settings = {}, resources = [], pending, isLocked }: Stack): string {
  const config = Object.entries(settings).map(([name, value]) => [`infra:${name}`, { value }]);
  const deployment = {
    resources: resources.map((each, index) => ({ type, urn: String(index), ...each })),
    pending_operations: pending && [{ type: "updating", resource: { type, urn: "0", ...pending } }],
  };
  const state = JSON.stringify({ deployment });
  return `#!/bin/sh
    case "$*" in
      config*) printf %s '${JSON.stringify(Object.fromEntries(config))}';;
      *output*) echo '{"talosconfig":"renewed"}';;
      *--show-secrets*) ${isLocked ? "exit 1" : `printf %s '${state}'`};;
      *) printf %s '${state.replaceAll("plaintext", "ciphertext")}';;
    esac`;
}

async function resolve(stack: Stack, projectConfig: Fields = {}): Promise<EffectiveArguments> {
  const directory = tempDirectory();
  const files = {
    pulumi: fakePulumi(stack),
    "Pulumi.yaml": JSON.stringify({ name: "infra", config: projectConfig }),
    "Pulumi.prod.yaml": JSON.stringify({ config: stack.settings ?? {} }),
    "package.json": JSON.stringify({
      dependencies: { "pulumi-talos-upgrade": "file:package.tgz" },
    }),
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(directory, name), text, { mode: 0o700 });
  const progress = { line: (notice: unknown) => stack.onNotice?.(notice) };
  const options = { directory, files: systemFiles, variables: { PATH: directory }, progress };
  const flags = given({ texts: stack.flags ?? { stack: "prod" } });
  const source = await findStack(flags, options);
  assert.ok(source);
  return readEffectiveArguments({ source, given: flags, options });
}

const cases: Readonly<Record<string, Stack & { readonly expected: Fields }>> = {
  "a secret that only the program sets": {
    resources: stored({ backup: secret({ stores: secret(["bucket"]) }) }),
    expected: { backup: { stores: ["bucket"] } },
  },
  "a setting that the program replaces": {
    settings: { backup: plain, talosconfigPath: "other" },
    resources: stored({ backup: encrypted, talosconfig: secret("own") }),
    expected: { backup: encrypted, talosconfig: "own" },
  },
  "an edited and a removed setting, without decrypting the state": {
    settings: { talosVersion: "1.13.4" },
    resources: stored({}, { talosVersion: "1.13.0", hooks: secret({}) }),
    isLocked: true,
    expected: { talosVersion: "1.13.4" },
  },
  "a setting that the program keeps for itself": {
    settings: { talosVersion: "1.13.4", nodes: ["machine-1"] },
    resources: [{ inputs: { ...inputsOf({}), __settingsUse: { unused: ["infra:nodes"] } } }],
    expected: { talosVersion: "1.13.4" },
  },
  "a version that came from a profile": {
    resources: [{ inputs: { ...inputsOf({ profile: "/profile" }), talosVersion: "1.13.0" } }],
    expected: { profile: "/profile" },
  },
  "credentials that clusterStack has renewed": {
    settings: { clusterStack: "machines" },
    resources: stored({
      talosconfig: "old",
      __credentialSources: { talosconfig: { kind: "stack" } },
    }),
    expected: { talosconfig: "renewed" },
  },
  "credentials that a flag replaces": {
    flags: { stack: "prod", talosconfig: "file" },
    resources: stored({ talosconfig: secret("own"), backup: encrypted }),
    isLocked: true,
    expected: { backup: encrypted },
  },
  "the arguments of a failed update": {
    resources: [
      {
        inputs: inputsOf({ talosVersion: "1.13.0" }),
        initErrors: ["failed"],
        outputs: {
          ...inputsOf({ backup: secret(encrypted), talosVersion: "1.13.0" }),
          requested: secret({ talosVersion: "1.13.4" }),
        },
      },
    ],
    expected: { backup: encrypted, talosVersion: "1.13.4" },
  },
  "the arguments of a running update": {
    resources: stored({ backup: plain }),
    pending: { inputs: inputsOf({ backup: encrypted }) },
    expected: { backup: encrypted },
  },
  "the state of an earlier release": {
    settings: { backup: plain, talosVersion: "1.13.4" },
    resources: [
      {
        inputs: {
          talosconfig: secret("own"),
          backup: encrypted,
          talosVersion: "1.13.0",
          allow: ["downgrade"],
        },
      },
    ],
    expected: { talosconfig: "own", backup: encrypted, talosVersion: "1.13.4" },
  },
  "nothing from several clusters": {
    resources: [...stored({ talosconfig: "first" }), ...stored({ talosconfig: "second" })],
    expected: {},
  },
};

describe("readEffectiveArguments", () => {
  const stackFile = { "stack-file": "Pulumi.prod.yaml" };

  for (const [title, { expected, ...stack }] of Object.entries(cases))
    it(`resolves ${title}`, async () => {
      const { __credentialSources: _sources, ...args } = (await resolve(stack)).given;
      assert.deepEqual(args, expected);
    });

  it("adds the project's defaults to a stack file", async () => {
    const effective = await resolve({ flags: stackFile }, { backup: { value: encrypted } });
    assert.deepEqual(effective.given, { backup: encrypted });
  });

  for (const [title, stack, count] of [
    ["for a stack file", { flags: stackFile }, 1],
    ["before the first update", {}, 1],
    ["after an update", { resources: stored({}) }, 0],
  ] as const)
    it(`logs ${count} notices of unknown arguments ${title}`, async () => {
      const notices: unknown[] = [];
      await resolve({ ...stack, onNotice: (notice) => notices.push(notice) });
      assert.equal(notices.length, count);
    });

  it("fails if an argument cannot be decrypted", async () => {
    const stack = { resources: stored({ backup: secret(encrypted) }), isLocked: true };
    await assert.rejects(resolve(stack), { code: "STACK_FILE_UNUSABLE" });
  });

  it("redacts what it has decrypted", async () => {
    const value = "factory-51f0c2.example";
    const secrets = secret([{ name: "factory", value }]);
    await resolve({ resources: stored({ factory: secret(value), __secrets: secrets }) });
    assert.ok(!redact(value).includes(value));
  });

  for (const [allow, expected] of [
    ["downgrade", ["uid"]],
    ["cluster-changed@1.13.0", []],
  ] as const)
    it(`expects the UIDs [${expected.join()}] if ${allow} is allowed`, async () => {
      const stack = {
        settings: { talosVersion: "1.13.0", allow: [allow] },
        resources: [{ outputs: { clusterUid: "uid" } }],
      };
      assert.deepEqual((await resolve(stack)).clusterUids, expected);
    });
});
