import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readProgramSources } from "../../../../provider/settings/program-sources";
import {
  describeUnprefixed,
  findUnreadSafetySettings,
} from "../../../../provider/settings/unread-settings";
import { tempDirectory } from "../../../support/temp-directory";

const gate = '{"stacks":["canary"],"soak":"7d"}';
const template = 'new ClusterUpgrade("cluster", stackSettings())';
const ownNamespace = 'stackSettings({ namespace: "talos" })';
const version = "1.13.0";

interface Case {
  /** Undefined if a library creates the resource. */
  readonly source: string | undefined;
  readonly settings: Readonly<Record<string, string | undefined>>;
  readonly given?: Readonly<Record<string, unknown>>;
  readonly unread: readonly string[];
}

const cases: Readonly<Record<string, Case>> = {
  "reports valid safety settings of another project, also secret ones": {
    source: template,
    settings: {
      "cluster:after": gate,
      "clusters:maintenanceWindows": '[{"start":"22:00","end":"23:00"}]',
      "clusters:healthChecks": undefined,
    },
    unread: ["cluster:after", "clusters:maintenanceWindows", "clusters:healthChecks"],
  },
  "reports a snippet that was pasted with its versions, next to another value": {
    source: template,
    settings: { "clusters:talosVersion": version, "clusters:nodes": "w-1" },
    given: { nodes: ["w-2"] },
    unread: ["clusters:nodes"],
  },
  "reports the project's prefix if the program reads another": {
    source: ownNamespace,
    settings: { "talos:talosVersion": version, "talos:nodes": "w-1", "infra:after": gate },
    unread: ["infra:after"],
  },
  "reports what a program leaves out when it reads settings one by one": {
    source: 'new pulumi.Config().get("nodes")',
    settings: { "infra:nodes": "w-1", "infra:after": gate, "clusters:nodes": "w-2" },
    unread: ["infra:after", "clusters:nodes"],
  },
  "reports another prefix if a library creates the resource": {
    source: undefined,
    settings: { "infra:nodes": "w-1", "clusters:after": gate, "policy:nodeSelector": "a=b" },
    given: { nodeSelector: "a=b,c=d" },
    unread: ["clusters:after"],
  },
  "accepts other settings, other types and values that restrict nothing": {
    source: template,
    settings: {
      "aws:profile": "p",
      "eks:nodes": "3",
      "db:storage": "10Gi",
      "app:hooks": '{"onPush":"x"}',
      "clusters:overrides": "[]",
    },
    unread: [],
  },
  "accepts one namespace for each cluster": {
    source: "for (const namespace of names) stackSettings({ namespace })",
    settings: { "a:talosVersion": version, "a:after": gate, "b:talosVersion": version },
    unread: [],
  },
  "accepts namespaces and keys that the program uses": {
    source:
      'stackSettings({ own: ["db:nodes"] }); new Config("app"); new Config(ring).get("after")',
    settings: { "db:nodes": "w-1", "app:nodeSelector": "a=b", "late:after": gate },
    unread: [],
  },
  "accepts a copy of the argument": {
    source: template,
    settings: { "clusters:after": gate },
    given: { after: JSON.parse(gate) },
    unread: [],
  },
};

describe("findUnreadSafetySettings", () => {
  const directory = tempDirectory();

  for (const [title, { source, settings, given = {}, unread }] of Object.entries(cases))
    it(title, () => {
      const text = source === undefined ? "" : `require("pulumi-talos-upgrade"); ${source}`;
      writeFileSync(join(directory, "index.js"), text);
      const found = findUnreadSafetySettings(new Map(Object.entries(settings)), {
        project: "infra",
        readSources: () => readProgramSources(directory),
        clusters: [given],
      });
      assert.deepEqual(found, unread);
    });
});

describe("describeUnprefixed", () => {
  for (const [title, source, key, isReported] of [
    ["an argument without the program's prefix", ownNamespace, "infra:talosVersion", true],
    ["one with the prefix", ownNamespace, "talos:talosVersion", false],
    [
      "one that the program reads itself",
      `${ownNamespace}; config.get("lease")`,
      "infra:lease",
      false,
    ],
    ["a setting that is no argument", ownNamespace, "infra:region", false],
    ["a program without a prefix", template, "infra:talosVersion", false],
  ] as const)
    it(`${isReported ? "reports" : "accepts"} ${title}`, () => {
      const directory = tempDirectory();
      writeFileSync(join(directory, "index.js"), `require("pulumi-talos-upgrade"); ${source}`);
      const program = { project: "infra", readSources: () => readProgramSources(directory) };
      assert.equal(describeUnprefixed([key], program) !== undefined, isReported);
    });
});
