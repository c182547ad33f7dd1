import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { projectRoot } from "../../../scripts/project-root";

/** The package's name, or a variable for it, as a whole argument. A path or a tarball is not looked up. */
const name = String.raw`(?:pulumi-talos-upgrade|\$\{(?:name|programName|packageName)\})(?![\w/-])`;
const runner = String.raw`npx|pnpx|bunx|npm (?:exec|x)|(?:pnpm|yarn) dlx`;
const installer = String.raw`(?:npm|pnpm|yarn|bun)(?: global)? (?:i|install|add|update|up|upgrade|pack)`;

const registryLookups = [
  new RegExp(String.raw`\b(?:${runner})(?! --no-install)(?: -[\w-]*)*[ =]${name}`, "g"),
  new RegExp(String.raw`\b${installer}(?: [\w@./=^-]+)*? ${name}`, "g"),
  // A dependency by version, and a specifier such as `@latest`.
  /pulumi-talos-upgrade(?:: (?:[\^~*]|\d+\.\d|latest)|@(?:[\^~\d]|latest|next))/g,
];

/** Finds commands in prose, across a line break, and in lists of arguments. */
function findRegistryLookups(text: string): readonly string[] {
  const words = text.replace(/["'`],?|[[(]/g, " ").replace(/ :/g, ":");
  return registryLookups.flatMap((pattern) => words.replace(/\s+/g, " ").match(pattern) ?? []);
}

/** Everything that users read or run. */
const directories = [
  "cli",
  "components",
  "contributing",
  "docs",
  "plugin",
  "provider",
  "scripts",
  "stacks",
  ".github",
  ".ci",
];
const files = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "Dockerfile"];

function listFiles(directory: string): readonly string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.name === "node_modules") return [];
    return entry.isDirectory() ? listFiles(path) : [path];
  });
}

// Someone else may own the name there, and their code would run with the os:admin talosconfig.
describe("fetching the package from a registry", () => {
  for (const [text, isFound] of [
    ["npm install pulumi-talos-upgrade", true],
    ["npm i -g @pulumi/pulumi pulumi-talos-upgrade.", true],
    ["update to pulumi-talos-upgrade@latest", true],
    ["yarn add pulumi-talos-upgrade", true],
    ["Run `npx pulumi-talos-upgrade`", true],
    ["run npx\n  pulumi-talos-upgrade plan", true],
    ["npx --yes ${programName} plan", true],
    ["npm exec -- pulumi-talos-upgrade plan", true],
    ['["npx", "pulumi-talos-upgrade"]', true],
    ['spawn("npx", ["pulumi-talos-upgrade"])', true],
    ['"pulumi-talos-upgrade": "^0.2.0"', true],
    ["npx --no-install pulumi-talos-upgrade plan", false],
    ['["npx", "--no-install", "pulumi-talos-upgrade"]', false],
    ["npm install ./vendor/pulumi-talos-upgrade-0.2.0.tgz", false],
  ] as const)
    it(`is ${isFound ? "" : "not "}detected in ${JSON.stringify(text)}`, () => {
      assert.equal(findRegistryLookups(text).length > 0, isFound);
    });

  it("occurs in no message, page, script, template or workflow", () => {
    const root = projectRoot();
    const paths = [
      ...files.map((file) => join(root, file)),
      ...directories.flatMap((directory) => listFiles(join(root, directory))),
    ];
    const found = paths.flatMap((path) =>
      findRegistryLookups(readFileSync(path, "utf8")).map(
        (command) => `${relative(root, path)}: ${command}`,
      ),
    );
    assert.deepEqual(found, []);
  });
});
