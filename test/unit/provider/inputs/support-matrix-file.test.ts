import assert from "node:assert/strict";
import fc from "fast-check";
import { parseMatrixAdditions } from "../../../../provider/inputs/support-matrix-file";
import { builtInMatrix } from "../../../../provider/releases/matrix";
import releases from "../../../../provider/releases/releases.json";

const talos = `
talos:
  - minor: 1.20
    latest: v1.20.3
    hosts: { from: 1.17, to: 1.20 }
    kubernetes: { from: 1.38, to: 1.43 }
    etcd: 3.10
    upgradeApi: lifecycle
    installers: [factory]
    source: https://example.org/notes
`;
const kubernetes = `
kubernetes:
  - minor: 1.40
    latest: 1.40.1
    kubeletSkew: 3
    removedApis: [resource.k8s.io/v1beta1]
`;

const advisory = (fields: string): string => `
advisories:
  - code: example
    to: ">=1.14.0-0"
    severity: warning
    message: It may hang.
    remedy: Restart it.
    source: https://example.org/1
    ${fields}
`;
const tooLarge =
  "matrix.yaml: advisories[0].when must not have more than 20 levels or 1000 values, or contain itself";

function reasons(text: string): readonly string[] {
  const parsed = parseMatrixAdditions(text, "matrix.yaml");
  assert.ok(Array.isArray(parsed), JSON.stringify(parsed));
  return (parsed as readonly { property: string; reason: string }[]).map(({ property, reason }) => {
    assert.equal(property, "supportMatrix");
    return reason;
  });
}

describe("parseMatrixAdditions", () => {
  it("reads scalars verbatim, so that 1.20 does not become 1.2", () => {
    assert.deepEqual(parseMatrixAdditions(talos + kubernetes, "matrix.yaml"), {
      badReleases: [],
      advisories: [],
      talos: [
        {
          minor: "1.20",
          latest: "1.20.3",
          hosts: { from: 17, to: 20 },
          kubernetes: { from: 38, to: 43 },
          etcd: "3.10",
          upgradeApi: "lifecycle",
          installers: ["factory"],
          source: "https://example.org/notes",
        },
      ],
      kubernetes: [
        {
          minor: "1.40",
          latest: "1.40.1",
          kubeletSkew: 3,
          removedApis: ["resource.k8s.io/v1beta1"],
          source: "matrix.yaml",
        },
      ],
    });
  });

  it("reads an advisory with every kind of condition, and fills in the defaults", () => {
    const when = {
      role: "worker",
      extension: "zfs",
      anyNode: { kind: "KubeProxyConfig", path: "mode", value: "ipvs" },
      all: [{ any: [{ not: { path: "cluster.**", type: "integer" } }] }],
    };
    const parsed = parseMatrixAdditions(advisory(`when: ${JSON.stringify(when)}`), "m");
    assert.ok(!Array.isArray(parsed), JSON.stringify(parsed));
    const [read] = parsed.advisories ?? [];
    assert.deepEqual([read?.component, read?.from, read?.when], ["talos", "*", when]);
  });

  it("requires none of the lists", () => {
    const empty = { talos: [], kubernetes: [], badReleases: [], advisories: [] };
    assert.deepEqual(parseMatrixAdditions("{}", "m"), empty);
  });

  it("accepts the bundled file, so that a newer one can be used with an older package", () => {
    const additions = parseMatrixAdditions(JSON.stringify(releases, null, 2), "m");
    assert.deepEqual(additions, builtInMatrix);
  });

  const table: readonly [string, string, readonly string[]][] = [
    ["no YAML", "talos: [", ["matrix.yaml: is not readable YAML: line 1, column 9 (bad indent)"]],
    [
      "nothing",
      "",
      ["matrix.yaml: it must have lists named talos, kubernetes, badReleases or advisories"],
    ],
    [
      "text",
      "1.15",
      ["matrix.yaml: it must have lists named talos, kubernetes, badReleases or advisories"],
    ],
    [
      "unknown names",
      "talo: []\ntalos: [{ hosts: { form: 1.2 } }]",
      [
        "matrix.yaml: talos[0].minor is missing: write a minor such as 1.15",
        "matrix.yaml: talos[0].latest is missing: write the newest patch, such as 1.15.2",
        "matrix.yaml: talos[0].hosts.from is missing: write a minor such as 1.15",
        "matrix.yaml: talos[0].hosts.to is missing: write a minor such as 1.15",
        "matrix.yaml: talos[0].hosts.form is unknown: the names are from, to",
        "matrix.yaml: talos[0].kubernetes must have from and to, such as { from: 1.33, to: 1.38 }",
        "matrix.yaml: talos[0].etcd is missing: write the minor of etcd, such as 3.7",
        "matrix.yaml: talos[0].upgradeApi must be legacy or lifecycle",
        "matrix.yaml: talos[0].installers must be a list of ghcr and factory",
        'matrix.yaml: talo is unknown: did you mean "talos"?',
      ],
    ],
    [
      "an empty range",
      talos.replace("from: 1.38", "from: 1.48"),
      ["matrix.yaml: talos[0].kubernetes must not have from greater than to"],
    ],
    [
      "a patch of another minor",
      talos.replace("v1.20.3", "v1.2.3"),
      ["matrix.yaml: talos[0].latest must be a patch of the entry's minor"],
    ],
    [
      "an invalid minor",
      kubernetes.replace("minor: 1.40", "minor: 1.40.1"),
      ["matrix.yaml: kubernetes[0].minor must be a minor such as 1.15"],
    ],
    [
      "an invalid version",
      kubernetes.replace("1.40.1", "newest"),
      ["matrix.yaml: kubernetes[0].latest must be a full version such as 1.15.2"],
    ],
    [
      "an invalid skew",
      kubernetes.replace("kubeletSkew: 3", "kubeletSkew: much"),
      ["matrix.yaml: kubernetes[0].kubeletSkew must be a number from 1 to 9"],
    ],
    [
      "an unknown installer source",
      talos.replace("[factory]", "[quay]"),
      ["matrix.yaml: talos[0].installers[0] must be ghcr or factory"],
    ],
    [
      "a duplicate minor",
      `${kubernetes}  - { minor: 1.40, latest: 1.40.2, kubeletSkew: 3 }\n`,
      ["matrix.yaml: kubernetes[1].minor 1.40 is listed twice"],
    ],
    [
      "an unresolved alias",
      "*-",
      ["matrix.yaml: is not readable YAML (an alias cannot be resolved)"],
    ],
    [
      "an empty condition",
      advisory("when: { any: [{}], all: [] }"),
      [
        "matrix.yaml: advisories[0].when.all must not be empty",
        "matrix.yaml: advisories[0].when.any[0] must not be empty",
      ],
    ],
    [
      "a value or a type without a path",
      advisory("when: { not: { value: ipvs, type: integer } }"),
      [
        "matrix.yaml: advisories[0].when.not.value needs a path",
        "matrix.yaml: advisories[0].when.not.type needs a path",
      ],
    ],
    [
      "a misspelled condition",
      advisory("when: { anyNode: { role: worker, extention: zfs } }"),
      ['matrix.yaml: advisories[0].when.anyNode.extention is unknown: did you mean "extension"?'],
    ],
    [
      "** inside a path",
      advisory('when: { path: "cluster.**.image" }'),
      ["matrix.yaml: advisories[0].when.path may have ** only as its last part"],
    ],
    [
      "an unknown fix",
      advisory("fix: reboot"),
      ["matrix.yaml: advisories[0].fix must be remove-fields"],
    ],
    [
      "a source that is not a URL",
      advisory("").replace("https://example.org/1", "file:///etc/hosts"),
      ["matrix.yaml: advisories[0].source must be an http or https URL"],
    ],
    [
      "an invalid default Kubernetes version",
      `${talos}    defaultKubernetes: { 1.20.0: newest }`,
      ["matrix.yaml: talos[0].defaultKubernetes.1.20.0 must be a full version such as 1.15.2"],
    ],
    [
      "a deeply nested condition",
      advisory(`when: ${"{ not: ".repeat(25)}{ role: worker }${" }".repeat(25)}`),
      [tooLarge],
    ],
    ["a condition that contains itself", advisory("when: &a { all: [*a, *a] }"), [tooLarge]],
    [
      "a condition that expands exponentially through aliases",
      advisory(`when: { any: [&a { all: [${"{ kind: A }, ".repeat(50)}] }${", *a".repeat(50)}] }`),
      [tooLarge],
    ],
    [
      "an unknown name without a close match",
      "other: []",
      [
        "matrix.yaml: other is unknown: the names are updated, talos, kubernetes, badReleases, advisories",
      ],
    ],
  ];
  for (const [title, text, expected] of table) {
    it(`reports every validation error in a file with ${title}`, () => {
      assert.deepEqual(reasons(text), expected);
    });
  }

  it("never throws", () => {
    fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        const parsed = parseMatrixAdditions(text, "matrix.yaml");
        assert.ok(Array.isArray(parsed) ? parsed.length > 0 : Array.isArray(parsed.talos));
      }),
    );
  });
});
