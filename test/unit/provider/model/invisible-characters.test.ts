import assert from "node:assert/strict";
import { readStackSettings } from "../../../../cli/plan/stack-file";
import { readProfile } from "../../../../provider/inputs/profile";
import { parseMatrixAdditions } from "../../../../provider/inputs/support-matrix-file";
import { invisibleInYaml, replaceInvisible } from "../../../../provider/model/invisible-characters";

describe("invisible characters", () => {
  for (const [text, expected] of [
    ["a: 1\nb:\u00a02\n", /^line 2, column 3 .*U\+00A0/],
    ["a:\n\u2003b: 2\n", /^line 2, column 1 .*U\+2003/],
    ["a: x\u00a0y\nb:\n  -\u00a0c\n", /^line 3, column 4 /],
    ["a: 1.1\u200b3\n", /^line 1, column 7 .*U\+200B/],
  ] as const) {
    it(`are located in ${JSON.stringify(text)}`, () => {
      assert.match(invisibleInYaml(text) ?? "", expected);
    });
  }

  it("are harmless as a byte order mark and in comments", () => {
    assert.equal(invisibleInYaml("\ufeffa: 1 # 10\u00a0s\n"), undefined);
  });

  it("are replaced outside of words only", () => {
    assert.equal(replaceInvisible("\u00a0a:\u00a0/b\u00a0c\u200b"), " a: /b\u00a0c");
  });

  it("are named in a stack file, whether or not it parses", () => {
    for (const text of [
      "config:\n  p:talosVersion:\u00a01.13.0\n  p:nodes: a\n",
      "config:\n\u00a0\u00a0p:nodes: a\n",
    ])
      assert.match(JSON.stringify(readStackSettings(text, "p")), /unusable.*line 2.*U\+00A0/);
  });

  it("are named in a profile and a support matrix that are rejected", () => {
    const profile = "talosVersion: v1.13.0\u00a0\nkubernetesVersion: v1.35.1\n";
    assert.throws(() => readProfile(profile, "cluster.yaml"), /line 1.*U\+00A0/);
    assert.match(JSON.stringify(parseMatrixAdditions("talos:\u00a0[]\n", "m")), /line 1.*U\+00A0/);
  });
});
