import assert from "node:assert/strict";
import fc from "fast-check";
import { readStackSettings, type StackSetting } from "../../../../cli/plan/stack-file";
import { withStackVersions } from "../../../../cli/versions/edit-stack-file";

const versions = { talosVersion: "1.14.8", kubernetesVersion: "1.37.4" };
const added = '  p:talosVersion: "1.14.8"\n  p:kubernetesVersion: "1.37.4"\n';
const addedInFlow = '"p:kubernetesVersion": "1.37.4", "p:talosVersion": "1.14.8"';

describe("setting the versions in a stack file", () => {
  const edits: Record<string, readonly [before: string, after: string]> = {
    "an empty file": ["", `config:\n${added}`],
    "only a comment": ["# prod", `# prod\nconfig:\n${added}`],
    "only a document marker": ["---\n", `---\nconfig:\n${added}`],
    "no config": ["encryptionsalt: v1:a\n", `encryptionsalt: v1:a\nconfig:\n${added}`],
    "an empty config": ["config: # c\nb: 1\n", `config: # c\n${added}b: 1\n`],
    "a null config": ["config: null\n", `config: { ${addedInFlow} }\n`],
    "an empty flow config": ["config: {}\n", `config: { ${addedInFlow} }\n`],
    JSON: ['{"a": 1}', `{ "config": { ${addedInFlow} },"a": 1}`],
    "other settings": ["config:\n  # a\n  p:a: 1\n", `config:\n${added}  # a\n  p:a: 1\n`],
    "one version, CRLF": [
      "config:\r\n    talosVersion: v1.13.2 # t\r\n    a: 1",
      'config:\r\n    talosVersion: v1.14.8 # t\r\n    kubernetesVersion: "1.37.4"\r\n    a: 1',
    ],
    "another namespace": [
      "config:\n  c:kubernetesVersion: '1.35.2'\n",
      "config:\n  c:kubernetesVersion: '1.37.4'\n  c:talosVersion: \"1.14.8\"\n",
    ],
    "invalid and empty versions": [
      "config:\n  talosVersion: 1.10\n  kubernetesVersion: # k\n",
      'config:\n  talosVersion: 1.14.8\n  kubernetesVersion: "1.37.4" # k\n',
    ],
    "a tag and an unused anchor": [
      "config:\n  talosVersion: !!str 1.13.2\n  kubernetesVersion: &k latest\n",
      "config:\n  talosVersion: !!str 1.14.8\n  kubernetesVersion: &k 1.37.4\n",
    ],
  };
  for (const [name, [before, after]] of Object.entries(edits)) {
    it(`edits a file with ${name}`, () => {
      assert.deepEqual(withStackVersions(before, "p", versions), { kind: "edited", text: after });
    });
  }

  it("leaves a version that is not given", () => {
    const text = "config:\n  talosVersion: 1.13.2\n  kubernetesVersion: { secure: a }\n";
    assert.deepEqual(withStackVersions(text, "p", { talosVersion: "1.14.8" }), {
      kind: "edited",
      text: text.replace("1.13.2", "1.14.8"),
    });
  });

  const refusals: readonly (readonly [text: string, problem: RegExp])[] = [
    ["config:\n  kubernetesVersion:\n    secure: v1:a\n", /kubernetesVersion .*secret/],
    ["a: &v 1.13.2\nconfig:\n  talosVersion: *v\n", /talosVersion .*alias/],
    ["a: &c {}\nconfig: *c\n", /config .*alias/],
    ["config:\n  talosVersion: &v 1.13.2\n  other: *v\n", /other content/],
    ["config: &c\n  a: 1\nother: *c\n", /other content/],
    ["a: 1\n...\n", /other content/],
    ["a: &c { talosVersion: 1.13.2 }\nconfig:\n  <<: *c\n", /merge key/],
    ["config:\n  talosVersion: 1.13.2\n  p:talosVersion: 1.13.2\n", /several candidates/],
    ["config:\n  a:talosVersion: 1.13.2\n  b:kubernetesVersion: 1.35.2\n", /several candidates/],
    ["config:\n  c:talosVersion: 1.13.2\n  p:talosVersion: 1.13.2\n", /several candidates/],
    ["config:\n  c:talosconfigPath: t\n", /namespace c/],
    ["config:\n  talosVersion: |\n    1.13.2\n", /plain or quoted/],
    ["config:\n  talosVersion: !env TALOS\n", /plain or quoted/],
    ["config: [a]\n", /config .*mapping/],
    ["- a\n", /not a YAML mapping/],
    ["config: {}\n---\nconfig: {}\n", /not readable YAML/],
    ["# a\rconfig:\r  talosVersion: 1.13.2\r", /line breaks/],
  ];
  for (const [text, problem] of refusals) {
    it(`refuses ${JSON.stringify(text)}`, () => {
      const result = withStackVersions(text, "p", versions);
      assert.match(result.kind === "refused" ? result.problem : "", problem);
    });
  }

  const spelling = fc.record({
    prefix: fc.constantFrom("", "p:"),
    keyQuote: fc.constantFrom("", "'", '"'),
    quote: fc.constantFrom("", "'", '"'),
    v: fc.constantFrom("", "v"),
    gap: fc.constantFrom(" ", "   "),
  });
  const layout = fc.record({
    talos: spelling,
    kubernetes: spelling,
    order: fc.shuffledSubarray([0, 1, 2, 3], { minLength: 4 }),
    isFlow: fc.boolean(),
    eol: fc.constantFrom("\n", "\r\n"),
    indent: fc.constantFrom(" ", "  ", "    "),
    comment: fc.constantFrom("", " # talosVersion: 1.13.2", "  # größe 🚀"),
    head: fc.constantFrom("", "---\n", "# 1.13.2\n\nencryptionsalt: v1:a\n"),
    tail: fc.constantFrom("", "\n", "\n\n# end", "\nenvironment:\n  - a\n"),
  });
  type Layout = typeof layout extends fc.Arbitrary<infer Value> ? Value : never;

  function render(file: Layout, talos: string | undefined, kubernetes: string | undefined): string {
    const entry = (name: string, style: Layout["talos"], version: string | undefined) => {
      const { prefix, keyQuote, quote, v, gap } = style;
      return (
        version && `${keyQuote}${prefix}${name}${keyQuote}:${gap}${quote}${v}${version}${quote}`
      );
    };
    const all = [
      entry("talosVersion", file.talos, talos),
      entry("kubernetesVersion", file.kubernetes, kubernetes),
      "p:nested: { talosVersion: 1.13.2 }",
      'p:note: "kubernetesVersion: 1.35.2"',
    ];
    const entries = file.order.flatMap((index) => all[index] ?? []);
    const body = file.isFlow
      ? ` {${entries.join(", ")}}${file.comment}`
      : entries.map((each) => `${file.comment}\n${file.indent}${each}`).join("");
    return `${file.head}config:${body}${file.tail}`.replaceAll("\n", file.eol);
  }

  it("changes nothing but the digits of versions that are there", () => {
    fc.assert(
      fc.property(layout, (file) => {
        assert.deepEqual(withStackVersions(render(file, "1.13.2", "1.35.2"), "p", versions), {
          kind: "edited",
          text: render(file, "1.14.8", "1.37.4"),
        });
      }),
    );
  });

  it("only inserts text for missing versions, and they read back", () => {
    const present = fc.constantFrom([], ["1.14.8"], [undefined, "1.37.4"]);
    fc.assert(
      fc.property(layout, present, (file, [talos, kubernetes]) => {
        const before = render(file, talos, kubernetes);
        const result = withStackVersions(before, "p", versions);
        assert.ok(result.kind === "edited");
        const { text } = result;
        const at = before.split("").findIndex((each, index) => each !== text[index]);
        assert.ok(at === -1 || text.endsWith(before.slice(at)));
        if (before.includes("\r\n")) assert.doesNotMatch(text, /(?<!\r)\n/);
        const read = readStackSettings(text, "p");
        assert.ok(read.kind === "settings");
        for (const [name, version] of Object.entries(versions)) {
          const setting: StackSetting | undefined = read.settings.get(name);
          assert.equal(
            setting?.kind === "plain" && String(setting.value).replace("v", ""),
            version,
          );
        }
        assert.deepEqual(withStackVersions(text, "p", versions), result);
      }),
    );
  });
});
