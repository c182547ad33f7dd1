import assert from "node:assert/strict";
import { findUnreadSettings } from "../../../../provider/settings/unread-settings";

const gate = '{"stacks":["canary"],"soak":"7d"}';
const version = "1.13.0";

interface Case {
  /** Those that the program passes on whole. The project is `infra`. */
  readonly namespaces: readonly string[];
  readonly own?: readonly string[];
  readonly settings: Readonly<Record<string, string | undefined>>;
  readonly given?: Readonly<Record<string, unknown>>;
  readonly refused?: readonly string[];
  readonly ignored?: readonly string[];
}

const cases: Readonly<Record<string, Case>> = {
  "refuses valid safety settings of another project, also secret ones": {
    namespaces: ["infra"],
    settings: {
      "cluster:after": gate,
      "clusters:maintenanceWindows": '[{"start":"22:00","end":"23:00"}]',
      "clusters:healthChecks": undefined,
    },
    refused: ["cluster:after", "clusters:maintenanceWindows", "clusters:healthChecks"],
  },
  "refuses a snippet that was pasted with its versions, next to another value": {
    namespaces: ["infra"],
    settings: { "clusters:talosVersion": version, "clusters:nodes": "w-1", "infra:nodes": "w-2" },
    given: { nodes: "w-2", talosVersion: version },
    refused: ["clusters:nodes"],
  },
  "refuses a safety setting without the program's prefix, and warns of others": {
    namespaces: ["upgrade"],
    settings: { "infra:after": gate, "infra:onUnreachable": "fail", "infra:region": "eu" },
    refused: ["infra:after"],
    ignored: ["infra:onUnreachable"],
  },
  "refuses another prefix if the program reads settings one by one": {
    namespaces: [],
    settings: { "clusters:after": gate },
    refused: ["clusters:after"],
  },
  "warns of what such a program leaves out": {
    namespaces: [],
    settings: { "infra:after": gate, "infra:nodes": "w-1", "infra:talosconfigPath": "file" },
    given: { nodes: ["w-1"] },
    ignored: ["infra:after"],
  },
  "only warns of names that a program may use for its machines or workloads": {
    namespaces: ["upgrade"],
    settings: { "infra:nodes": '["w-1"]', "app:nodeSelector": "a=b" },
    ignored: ["infra:nodes", "app:nodeSelector"],
  },
  "warns of a newer version without the prefix, but not of an older one": {
    namespaces: ["upgrade"],
    settings: {
      "upgrade:talosVersion": version,
      "upgrade:kubernetesVersion": "1.35.1",
      "infra:talosVersion": "1.12.0",
      "infra:kubernetesVersion": "1.35.2",
    },
    given: { talosVersion: version, kubernetesVersion: "1.35.1" },
    ignored: ["infra:kubernetesVersion"],
  },
  "accepts other settings, other types and values that restrict nothing": {
    namespaces: ["infra"],
    settings: {
      "aws:profile": "p",
      "eks:nodes": "3",
      "db:storage": "10Gi",
      "app:hooks": '{"onPush":"x"}',
      "clusters:overrides": "[]",
    },
  },
  "accepts the namespace of a cluster that is created later": {
    namespaces: ["a"],
    settings: { "a:talosVersion": version, "b:talosVersion": version, "b:after": gate },
  },
  "accepts the program's own keys": {
    namespaces: ["infra"],
    own: ["db:after"],
    settings: { "db:after": "migration" },
  },
  "accepts a copy of the argument": {
    namespaces: ["infra"],
    settings: { "clusters:after": gate },
    given: { after: JSON.parse(gate) },
  },
  "accepts a setting from which the program may have computed the argument": {
    namespaces: ["infra"],
    settings: { "rings:after": "canary" },
    given: { after: { stacks: ["canary"], soak: "1d" } },
  },
};

describe("findUnreadSettings", () => {
  for (const [title, each] of Object.entries(cases))
    it(title, () => {
      const { namespaces, own = [], settings, given = {}, refused = [], ignored = [] } = each;
      const program = { project: "infra", namespaces, own, clusters: [given] };
      const found = findUnreadSettings(new Map(Object.entries(settings)), program);
      assert.deepEqual(found, { refused, ignored });
    });
});
