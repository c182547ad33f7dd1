import assert from "node:assert/strict";
import fc from "fast-check";
import { readProfile, updateProfile } from "../../../../provider/inputs/profile";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";

const profile = `# the cluster of the lab
name: lab

talos:
    # keep in step with the installer
    version: v1.12.0   # quoted nowhere
    kubernetes_version: '1.34.1'
    extensions: [ iscsi-tools ]  # odd layout
other:
    version: "1.12.0"
`;

const requested = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

function problemOf(text: string): string {
  try {
    readProfile(text, "cluster.yaml");
  } catch (error) {
    assert.ok(error instanceof UpgradeError);
    assert.equal(error.code, "PROFILE_UNUSABLE");
    assert.match(error.message, /cluster\.yaml/);
    return String(error.values["problem"]);
  }
  return "";
}

describe("readProfile", () => {
  it("reads both versions without their v", () => {
    assert.deepEqual(readProfile(profile, "cluster.yaml"), {
      talosVersion: "1.12.0",
      kubernetesVersion: "1.34.1",
    });
  });

  it("names the file and what is wrong with it", () => {
    const cases: readonly [string, RegExp][] = [
      ["", /has no Talos version: write talos\.version/],
      ["name: lab\n", /has no Talos version/],
      ["talos: 1.12.0\n", /has no Talos version/],
      ["a: 1\n---\nb: 2\n", /has no Talos version/],
      ["talos:\n  version: v1.12.0\n", /no Kubernetes version: write talos\.kubernetes_version/],
      ["talos:\n  version: latest\n  kubernetes_version: v1.34.1\n", /Talos version .*not a full/],
      ["talos:\n  version: 1.12\n  kubernetes_version: v1.34.1\n", /Talos version .*not a full/],
      [
        "talos:\n  version: |\n    v1.12.0\n  kubernetes_version: v1.34.1\n",
        /Talos version .*not a full/,
      ],
      ['talosVersion: "${talosVersion}"\nkubernetesVersion: v1.34.1\n', /Talos version .*variable/],
      ["talos: [", /not readable YAML: line 1, column \d+ \(/],
      ["talos:\n\tversion: v1.12.0\n", /line 2 .*tab/],
      ["```yaml\ntalos:\n  version: v1.12.0\n```\n", /remove .*```/],
      ["talos: {}\ntalos: {}\n", /not readable YAML/],
    ];
    for (const [text, problem] of cases) assert.match(problemOf(text), problem, text);
  });

  it("quotes nothing of the file", () => {
    assert.doesNotMatch(problemOf("secret: hunter2\ntalos: ["), /hunter2/);
  });
});

/** Real-world formats. Each is tested with both versions changed. */
const layouts: Readonly<Record<string, string>> = {
  "talhelper's talconfig.yaml": `---
clusterName: home
talosVersion: v1.12.0
kubernetesVersion: v1.34.1
endpoint: https://192.168.1.10:6443
nodes:
  - hostname: cp-1
    controlPlane: true
`,
  "a file that Renovate updates": `---
# renovate: datasource=docker depName=ghcr.io/siderolabs/installer
talosVersion: v1.12.0
# renovate: datasource=docker depName=ghcr.io/siderolabs/kubelet
kubernetesVersion: v1.34.1
`,
  "an Omni cluster template": `kind: Cluster
name: home
kubernetes:
  version: v1.34.1
talos:
  version: v1.12.0
---
kind: ControlPlane
machines:
  - 27c16241-96bf-4f17-9579-ea3a6c4a3ca8
`,
  anchors: `versions: { talos: &talos v1.12.0 }
talos:
  version: *talos
  kubernetes_version: &k8s "1.34.1"
kubelet: *k8s
`,
  "snake case": `talos_version: 1.12.0\nkubernetes_version: 1.34.1\n`,
};

for (const [name, text] of Object.entries(layouts)) {
  describe(`${name} as a profile`, () => {
    it("is parsed, and updated without changing anything but the versions", () => {
      assert.deepEqual(readProfile(text, "cluster.yaml"), {
        talosVersion: "1.12.0",
        kubernetesVersion: "1.34.1",
      });
      assert.equal(
        updateProfile(text, requested, "cluster.yaml"),
        text.replace("1.12.0", "1.13.0").replace("1.34.1", "1.35.1"),
      );
    });
  });
}

describe("updateProfile", () => {
  it("changes the two versions and nothing else", () => {
    assert.equal(
      updateProfile(profile, requested, "cluster.yaml"),
      profile.replace("v1.12.0", "v1.13.0").replace("'1.34.1'", "'1.35.1'"),
    );
  });

  it("changes only the version it is given", () => {
    assert.equal(
      updateProfile(profile, { kubernetesVersion: "1.35.1" }, "cluster.yaml"),
      profile.replace("'1.34.1'", "'1.35.1'"),
    );
    assert.equal(updateProfile(profile, {}, "cluster.yaml"), profile);
  });

  it("throws for a file it cannot read", () => {
    assert.throws(() => updateProfile("name: lab\n", requested, "cluster.yaml"), UpgradeError);
  });

  const line = fc.constantFrom("", "# a comment", "  # indented", "name: lab", "list: [a,  b]");
  const scalar = (version: string) =>
    fc.tuple(fc.constantFrom("", "v"), fc.constantFrom("", "'", '"')).map(([prefix, quote]) => ({
      before: `${quote}${prefix}${version}${quote}`,
      after: (request: string) => `${quote}${prefix}${request}${quote}`,
    }));
  const layout = fc.record({
    start: fc.uniqueArray(line, { maxLength: 4 }),
    mark: fc.constantFrom("", "\uFEFF"),
    newline: fc.constantFrom("\n", "\r\n"),
    gap: fc.constantFrom(" ", "   "),
    comment: fc.constantFrom("", " # v1.12.0 was first", "   "),
    isTalosFirst: fc.boolean(),
    talos: scalar("1.12.0"),
    kubernetes: scalar("1.34.1"),
  });

  it("keeps every other byte in any layout", () => {
    fc.assert(
      fc.property(layout, (parts) => {
        const write = (talos: string, kubernetes: string): string => {
          const versions = [
            `  version:${parts.gap}${talos}${parts.comment}`,
            `  kubernetes_version: ${kubernetes}${parts.comment}`,
          ];
          const lines = parts.isTalosFirst ? versions : versions.toReversed();
          return parts.mark + [...parts.start, "talos:", ...lines, ""].join(parts.newline);
        };
        const text = write(parts.talos.before, parts.kubernetes.before);
        const updated = updateProfile(text, requested, "cluster.yaml");
        assert.equal(updated, write(parts.talos.after("1.13.0"), parts.kubernetes.after("1.35.1")));
        assert.deepEqual(readProfile(updated, "cluster.yaml"), requested);
        assert.equal(updateProfile(updated, requested, "cluster.yaml"), updated);
      }),
    );
  });

  it("throws only its own error for arbitrary text", () => {
    fc.assert(
      fc.property(
        fc.oneof(
          fc.string(),
          fc.string().map((text) => `talos:\n  version: ${text}`),
        ),
        (text) => {
          try {
            updateProfile(text, requested, "cluster.yaml");
          } catch (error) {
            assert.ok(error instanceof UpgradeError, String(error));
          }
        },
      ),
    );
  });
});

describe("advice for an unusable profile", () => {
  for (const [path, text, advice] of [
    ["talconfig.yaml", "nodes: []\n", /talosVersion: v.* kubernetesVersion: v/],
    ["lab.yaml", "clusterName: lab\n", /talosVersion: v/],
    ["env.yaml", "TALOS_VERSION: v1.13.0\n", /KUBERNETES_VERSION: v/],
    ["omni.yaml", "kind: Cluster\n", /talos\.version: v.* kubernetes\.version: v/],
    ["talconfig.yaml", "a:\n\tb: 1\n", /Do next: Correct the YAML/],
  ] as const) {
    it(`matches the format of ${path} with ${JSON.stringify(text)}`, () => {
      assert.throws(() => readProfile(text, path), advice);
    });
  }
});
