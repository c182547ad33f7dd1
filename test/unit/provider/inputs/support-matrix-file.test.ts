import assert from "node:assert/strict";
import fc from "fast-check";
import { parseMatrixAdditions } from "../../../../provider/inputs/support-matrix-file";
import { builtInMatrix, extendMatrix } from "../../../../provider/releases/matrix";
import releases from "../../../../provider/releases/releases.json";
import { assertLike } from "../../../support/assert-like";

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
const tooLarge = "advisories[0].when … 20 levels … 1000 values …";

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

  it("needs only the minor and its patch to pin a bundled minor", () => {
    const pins = `
talos: [{ minor: 1.12, latest: 1.12.1, etcd: 3.9 }]
kubernetes: [{ minor: 1.34, latest: 1.34.1 }]`;
    const parsed = parseMatrixAdditions(pins, "m");
    assert.ok(!Array.isArray(parsed), JSON.stringify(parsed));
    const extended = extendMatrix(builtInMatrix, parsed);
    const find = (list: readonly { minor: string }[], minor: string) =>
      list.find((entry) => entry.minor === minor);
    assert.deepEqual(find(extended.talos, "1.12"), {
      ...find(builtInMatrix.talos, "1.12"),
      latest: "1.12.1",
      etcd: "3.9",
      source: "m",
    });
    assert.deepEqual(find(extended.kubernetes, "1.34"), {
      ...find(builtInMatrix.kubernetes, "1.34"),
      latest: "1.34.1",
      source: "m",
    });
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
    ["no YAML", "talos: [", ["… YAML: line 1, column 9 (bad indent)"]],
    [
      "a hazard of an advisory that needs an object in allow",
      advisory("hazard: force-drain"),
      ["advisories[0].hazard … manual-step …"],
    ],
    [
      "a hazard of a bad release that needs an object in allow",
      "badReleases: [{ code: a, to: 1.14.x, effect: avoid, hazard: generic-image, problem: b, remedy: c, source: d }]",
      ["badReleases[0].hazard … manual-step …"],
    ],
    ["nothing", "", ["… talos, kubernetes, badReleases or advisories"]],
    ["text", "1.15", ["… talos, kubernetes, badReleases or advisories"]],
    [
      "unknown names",
      "talo: []\ntalos: [{ hosts: { form: 1.2 } }]",
      [
        "talos[0].minor … missing … 1.15",
        "talos[0].latest … missing … 1.15.2",
        "talos[0].hosts.from … missing … 1.15",
        "talos[0].hosts.to … missing … 1.15",
        'talos[0].hosts.form … unknown … "from"?',
        "talos[0].kubernetes … { from: 1.33, to: 1.38 }",
        "talos[0].etcd … missing … 3.7",
        "talos[0].upgradeApi … legacy or lifecycle",
        "talos[0].installers … list … ghcr and factory",
        'talo … "talos"?',
      ],
    ],
    [
      "an empty range",
      talos.replace("from: 1.38", "from: 1.48"),
      ["talos[0].kubernetes … greater …"],
    ],
    ["a patch of another minor", talos.replace("v1.20.3", "v1.2.3"), ["talos[0].latest … patch …"]],
    [
      "an invalid minor",
      kubernetes.replace("minor: 1.40", "minor: 1.40.1"),
      ["kubernetes[0].minor must … 1.15"],
    ],
    [
      "an invalid version",
      kubernetes.replace("1.40.1", "newest"),
      ["kubernetes[0].latest … full version … 1.15.2"],
    ],
    [
      "an invalid skew",
      kubernetes.replace("kubeletSkew: 3", "kubeletSkew: much"),
      ["kubernetes[0].kubeletSkew … 1 to 9"],
    ],
    [
      "an unknown installer source",
      talos.replace("[factory]", "[quay]"),
      ["talos[0].installers[0] … ghcr or factory"],
    ],
    [
      "a duplicate minor",
      `${kubernetes}  - { minor: 1.40, latest: 1.40.2, kubeletSkew: 3 }\n`,
      ["kubernetes[1].minor 1.40 … twice"],
    ],
    ["an unresolved alias", "*-", ["… YAML … alias …"]],
    [
      "an empty condition",
      advisory("when: { any: [{}], all: [] }"),
      ["advisories[0].when.all … empty", "advisories[0].when.any[0] … empty"],
    ],
    [
      "a value or a type without a path",
      advisory("when: { not: { value: ipvs, type: integer } }"),
      ["advisories[0].when.not.value … path", "advisories[0].when.not.type … path"],
    ],
    [
      "a misspelled condition",
      advisory("when: { anyNode: { role: worker, extention: zfs } }"),
      ['advisories[0].when.anyNode.extention … "extension"?'],
    ],
    [
      "** inside a path",
      advisory('when: { path: "cluster.**.image" }'),
      ["advisories[0].when.path … ** … last …"],
    ],
    ["an unknown fix", advisory("fix: reboot"), ["advisories[0].fix … remove-fields"]],
    [
      "a source that is not a URL",
      advisory("").replace("https://example.org/1", "file:///etc/hosts"),
      ["advisories[0].source … URL"],
    ],
    [
      "an invalid default Kubernetes version",
      `${talos}    defaultKubernetes: { 1.20.0: newest }`,
      ["talos[0].defaultKubernetes.1.20.0 … full version … 1.15.2"],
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
      ["other … updated, talos, kubernetes, badReleases, advisories"],
    ],
  ];
  for (const [title, text, expected] of table) {
    it(`reports every validation error in a file with ${title}`, () => {
      assertLike(reasons(text), expected);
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
