import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { argumentNames, argumentsSchema } from "../../../provider/inputs/arguments-schema";
import { projectRoot } from "../../../scripts/project-root";

const project = "pulumi-talos-upgrade:";

/** Arguments of ClusterUpgrade only, which turns them into credentials. */
const ofComponent = ["clusterStack", "clusterStackOutputs"];

/** Every setting of the example, including commented-out ones, which are indented more than prose. */
function readExample(): Readonly<Record<string, unknown>> {
  const text = readFileSync(join(projectRoot(), "stacks", "Pulumi.example.yaml"), "utf8");
  const uncommented = text.replace(new RegExp(`^  # (?=${project}| )`, "gm"), "  ");
  const { config } = parse(uncommented) as { readonly config: Readonly<Record<string, unknown>> };
  return Object.fromEntries(
    Object.entries(config).map(([key, value]) => [key.slice(project.length), value]),
  );
}

describe("stacks/Pulumi.example.yaml", () => {
  const example = readExample();

  it("includes every setting", () => {
    // kubeconfig works like talosconfig. The other two are only useful in a program.
    const names = [...(argumentNames[""] ?? []), ...ofComponent];
    const left = names.filter((name) => !(name in example));
    assert.deepEqual(left, ["clientConfiguration", "endpoints", "kubeconfig"]);
  });

  it("shows each group with all of its settings", () => {
    for (const [group, value] of Object.entries(example)) {
      const names = argumentNames[group];
      // Their settings exclude each other; docs/health-checks.md and docs/recipes.md show them all.
      if (names === undefined || ["healthChecks", "overrides"].includes(group)) continue;
      const shown: unknown = Array.isArray(value) ? value[0] : value;
      assert.deepEqual(Object.keys(shown as object).toSorted(), [...names].toSorted(), group);
    }
  });

  it("has only valid values", () => {
    for (const [name, value] of Object.entries(example)) {
      if (ofComponent.includes(name) || name === "talosconfig") continue;
      const parsed = argumentsSchema.safeParse({ [name]: value });
      assert.ok(parsed.success, `${name}: ${parsed.error?.message ?? ""}`);
    }
  });
});
