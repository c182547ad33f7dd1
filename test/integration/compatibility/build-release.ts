import { execFileSync, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { removeDirectory } from "../../support/remove-directory";

/** The commit of every published package, oldest first. */
export const releaseCommits = [
  "667e5c5e613a93a1e7a6e8f341b7b719b26285c5",
  "3da2ef4a3bacf8f60bc5e0b737421be95445ab6c",
  "980b620e5060fa1fad75bc2b1529ecd6c2833687",
  "ce5ae69be9ebaee3c386f9d020da43e5a87cd46e",
  "617ebe96951b481b2b0ff2e2858e9baadc704400",
  "bd259aea0c00b2c74ccdb13e5044814b52f2b1dc",
  "be6a3cf623100bf10db7b9b44d509b4598590281",
  "29a8a6eb9aebf229142f635dd52fdecb41128a4f",
  "3503989e055d44931a80cd4ce2c220c47de09177",
  "8f34901569e6cce35513202a04212fca7bbf2233",
  "128d5eaeb41e668562bfc199ee2781718a80817a",
  "59c4bc26c1d98df2e115d3a820fd73d5daedf242",
  "45a68bdde8ee86b7feb7e600c41307cd67b1e866",
  "ddfc33576fc41f17509b992d8d79af7939d454c3",
] as const;

/**
 * The path of a release's tarball, built from git history on first use. It contains the dependencies of that release,
 * because today's may be incompatible. Undefined if this clone lacks the commit.
 */
export function buildRelease(commit: string): string | undefined {
  const root = projectRoot();
  const cache = join(root, "scratch", "releases");
  const tarball = join(cache, `${commit}.tgz`);
  if (existsSync(tarball)) return tarball;
  if (spawnSync("git", ["cat-file", "-e", commit], { cwd: root }).status !== 0) return undefined;

  mkdirSync(cache, { recursive: true });
  const checkout = mkdtempSync(join(cache, "build-"));
  const run = (command: string, ...args: readonly string[]): string =>
    execFileSync(command, args, { cwd: checkout, encoding: "utf8", stdio: "pipe" });
  try {
    run("git", "-C", root, "archive", "--output", join(checkout, "source.tar"), commit);
    run("tar", "-xf", "source.tar");
    removeDirectory(join(checkout, "test"));
    // Some versions of npm run `prepare` despite --ignore-scripts, and it would install and build again.
    const manifest = join(checkout, "package.json");
    const fields = JSON.parse(readFileSync(manifest, "utf8")) as object;
    writeFileSync(manifest, JSON.stringify({ ...fields, scripts: {}, bundleDependencies: true }));
    run("npm", "ci", "--omit=dev", "--omit=peer", "--ignore-scripts", "--no-audit", "--no-fund");
    // Old sources need not type-check against today's development dependencies.
    run(process.execPath, join(root, "node_modules/@typescript/native/bin/tsc"), "--noCheck");
    if (existsSync(join(checkout, "scripts/set-up/bundle.mjs"))) {
      const bundle =
        "import('./scripts/set-up/bundle.mjs').then((m) => m.bundleRuntime(process.cwd()))";
      run(process.execPath, "--eval", bundle);
    }
    renameSync(join(checkout, run("npm", "pack", "--silent").trim()), tarball);
    return tarball;
  } finally {
    removeDirectory(checkout);
  }
}
