import assert from "node:assert/strict";
import { catalogue, type ErrorCode } from "../../../../provider/errors/catalogue";
import { type CurrentStack, withStack } from "../../../../provider/errors/stack-commands";
import { adviceOf } from "../../../../provider/errors/upgrade-error";

const stack: CurrentStack = {
  name: "prod",
  settings: new Map([
    ["talosconfigPath", { value: "talosconfig", isEditable: false }],
    ["allow", { value: ["retry-fallback:w-1", "prune-manifests"], isEditable: true }],
    ["timeouts", { value: { runSeconds: 60, nodeSeconds: 1 }, isEditable: false }],
    ["backup", { value: { stores: [{ options: { pin: "4711" } }] }, isEditable: false }],
  ]),
};

describe("withStack", () => {
  // `§` is where the flag belongs.
  for (const text of [
    "(pulumi config set talosVersion 1.13.0§).",
    "Set it: pulumi config set --path drain.barePods evict§. Then run pulumi up§ again.",
    "pulumi config rm nodeSelector§ && pulumi config set nodes a,b§, then run pulumi preview§.",
    "pulumi config rm --path 'overrides[0].schematic'§",
    "pulumi config set brokenPods 'app in (a, it'\\''s)'§",
    "pulumi config set context§ -- -x",
    "pulumi config set --secret talosconfig§ < <file>",
    "pulumi config set --path lease.namespace <namespace>§",
    "Every step: pulumi preview --diff§. pulumi preview§ shows what remains.",
    "run: pulumi stack export --file state.json§\nThen run: pulumi-talos-upgrade report state.json",
    "Timeline: npx --no-install pulumi-talos-upgrade report§. Or npx --no-install pulumi-talos-upgrade status --watch§",
    "npx --no-install pulumi-talos-upgrade pause§ --reason outage, or pulumi-talos-upgrade stop --talosconfig mine",
    "pulumi-talos-upgrade restore-help§ <snapshot>; pulumi-talos-upgrade restore-help a.db --stack b",
    "The next pulumi up continues. pulumi config failed. Edit it with pulumi config set.",
    "Run pulumi up --stack canary, or run pulumi stack export --stack canary.",
    "pulumi-talos-upgrade plan --help, pulumi-talos-upgrade list-backups <directory>",
    "npx --no-install pulumi-talos-upgrade status --all-stacks; update pulumi-talos-upgrade or wait",
  ])
    it(`rewrites once: ${text}`, () => {
      const expected = text.replaceAll("§", " --stack prod");
      assert.equal(withStack(text.replaceAll("§", ""), stack), expected);
      assert.equal(withStack(expected, stack), expected);
    });

  for (const [behaviour, text, expected, change] of [
    [
      "takes the talosconfig from the stack",
      "npx --no-install pulumi-talos-upgrade stop --talosconfig <file>.",
      "npx --no-install pulumi-talos-upgrade stop --stack prod.",
    ],
    [
      "repeats --stack-file",
      "pulumi-talos-upgrade plan",
      "pulumi-talos-upgrade plan --stack-file Pulumi.prod.yaml",
      { file: "Pulumi.prod.yaml" },
    ],
    [
      "uses the namespace of the settings",
      "pulumi config set upgradeType os",
      "pulumi config set talos:upgradeType os --stack prod",
      { namespace: "talos" },
    ],
    [
      "keeps the entries of allow, except one that the advice turns off",
      `Turn off prune-manifests: pulumi config set allow '["downgrade"]'`,
      `Turn off prune-manifests: pulumi config set allow '["downgrade","retry-fallback:w-1"]' --stack prod`,
    ],
    [
      "copies an inherited object first",
      "pulumi config set --path timeouts.nodeSeconds 9",
      "pulumi config set-all --path --plaintext timeouts.runSeconds=60 --stack prod && pulumi config set --path timeouts.nodeSeconds 9 --stack prod",
    ],
  ] as const)
    it(behaviour, () => {
      assert.equal(withStack(text, { ...stack, ...change }), expected);
      assert.equal(withStack(expected, { ...stack, ...change }), expected);
    });

  it("does not print the options of a backup store", () => {
    assert.doesNotMatch(withStack("pulumi config set --path backup.proof read", stack), /4711/);
  });

  it("leaves no command of the catalogue without the stack", () => {
    const command =
      /(?:pulumi config (?:set|rm) |[Rr]un pulumi (?:up|preview)|npx --no-install pulumi-talos-upgrade ).*?(?=pulumi|$)/gm;
    const printed = Object.keys(catalogue).flatMap(
      (code) => withStack(adviceOf(code as ErrorCode, {}), stack).match(command) ?? [],
    );
    assert.ok(printed.length > 50);
    // Help needs no stack, and a location takes its place.
    assert.deepEqual(
      printed.filter((each) => !/--stack prod|upgrade --help|list-backups </.test(each)),
      [],
    );
  });
});
