// npm run update-package -- <checkout, tarball or git+URL>
//
// pulumi-talos-upgrade is not on a registry, so it is installed from a tarball in vendor/, which you commit. This
// replaces that tarball, and the package's rules in renovate.json.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

const name = "pulumi-talos-upgrade";

/** Credentials, and the pages and summaries that the commands and ci/ write. */
const ignored = [
  "node_modules/",
  "talosconfig",
  "talosconfig.new",
  "kubeconfig",
  "identity.txt",
  "key.txt",
  "/recover.sh",
  "/upgrade*.html",
  "/summary.md",
];

const readJson = (path) => JSON.parse(readFileSync(path, "utf8"));
const npm = (...args) => execFileSync("npm", args, { stdio: ["ignore", "pipe", "inherit"] });

/** The package that contains the template. `pulumi new` records the template's path or URL as a tag. */
function sourceOfTemplate() {
  const [, tag = ""] =
    /pulumi:template: ["']?(.*?)["']?\r?$/m.exec(readFileSync("Pulumi.yaml", "utf8")) ?? [];
  const url = /^((?:https|ssh):\/\/.+?)(?:\/-)?\/tree\/(.+)\/stacks\/template\/?$/.exec(tag);
  if (url !== null) return `git+${url[1]}#${url[2]}`;
  return [tag, tag.replace(/(?:%[0-9A-F]{2})+/g, decodeURIComponent)]
    .map((path) => resolve(path, "..", ".."))
    .find((root) => existsSync(join(root, "stacks", "template", "Pulumi.yaml")));
}

function install(source) {
  const isGit = source.startsWith("git+");
  // Anything else would be looked up in the registry, where someone else may own the name.
  if (!isGit && !existsSync(source)) throw new Error(`${source} does not exist.`);
  // A checkout is built by its scripts. An installed package is built already, and lacks them.
  const needsBuild = isGit || existsSync(join(source, "scripts", "set-up.mjs"));
  mkdirSync("vendor", { recursive: true });
  const flags = [
    "--loglevel=error",
    "--pack-destination=vendor",
    `--ignore-scripts=${!needsBuild}`,
  ];
  const packed = isGit
    ? npm("pack", source, "--allow-git=all", ...flags)
    : npm("pack", resolve(source), ...flags);
  const tarball = String(packed).trim().split("\n").at(-1);
  if (!tarball.startsWith(`${name}-`)) {
    rmSync(join("vendor", tarball));
    throw new Error(`${source} is not the package ${name}.`);
  }
  npm("install", "--ignore-scripts", "--no-audit", "--no-fund", `./vendor/${tarball}`);
  for (const file of readdirSync("vendor"))
    if (file.startsWith(`${name}-`) && file !== tarball) rmSync(join("vendor", file));
}

/** Your own entries are kept, after the package's, so that they take precedence. */
function refreshRenovate() {
  if (!existsSync("renovate.json")) return;
  const config = readJson("renovate.json");
  const preset = readJson(join("node_modules", name, "stacks", "template", "renovate.json"));
  const before = JSON.stringify(config);
  for (const list of ["customManagers", "packageRules"]) {
    const own = (config[list] ?? []).filter(
      ({ description }) => !String(description).startsWith(`${name}:`),
    );
    config[list] = [...preset[list], ...own];
  }
  if (JSON.stringify(config) !== before)
    writeFileSync("renovate.json", `${JSON.stringify(config, null, 2)}\n`);
}

/** The tag of a local template is a path on this machine, which does not belong in the repository. */
function removeLocalTemplateTag() {
  const tag = /^ +pulumi:tags:\r?\n +value:\r?\n +pulumi:template: (?!["']?\w+:\/\/).*\n(?! {5})/m;
  writeFileSync("Pulumi.yaml", readFileSync("Pulumi.yaml", "utf8").replace(tag, ""));
}

/** If this fails, the project is still usable, and the command has said what to do. */
function initStack() {
  const command = join("node_modules", name, "dist", "cli", `${name}.js`);
  const { status } = spawnSync(process.execPath, [command, "init"], { stdio: "inherit" });
  if (status !== 0) console.error(`The stack is incomplete. Run: npx --no-install ${name} init`);
}

try {
  const isNew = process.argv[2] === "--from-template";
  // The template cannot contain this file, because npm leaves it out of packages.
  if (!existsSync(".gitignore")) writeFileSync(".gitignore", `${ignored.join("\n")}\n`);
  const source = isNew ? sourceOfTemplate() : process.argv[2];
  if (source === undefined) throw new Error("Its source is not known.");
  install(source);
  refreshRenovate();
  npm("pkg", "delete", "scripts.postinstall");
  if (isNew) {
    removeLocalTemplateTag();
    initStack();
  }
} catch (error) {
  console.error(`Cannot update ${name}. ${error.message}`);
  console.error("Run: npm run update-package -- <checkout, tarball or git+URL>");
  process.exitCode = 1;
}
