import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Context } from "mocha";
import { projectRoot } from "../../../scripts/project-root";
import { removeDirectory } from "../../support/remove-directory";
import { skipBecause } from "../../support/skip-because";
import { buildRelease } from "./build-release";

interface Packages {
  /** For programs. It is inside the checkout, so that the package of this checkout resolves its dependencies. */
  readonly directory: string;
  /** The path of the tarball of this checkout. */
  today(): string;
  /** The same for a release. Skips the test if this clone lacks its commit. */
  release(test: Context, commit: string): string;
}

/** Packs this checkout for the tests of a `describe`. */
export function usePackages(): Packages {
  const directory = join(projectRoot(), "scratch", "promise", randomUUID());

  before(() => {
    mkdirSync(directory, { recursive: true });
    const pack = ["pack", "--ignore-scripts", "--pack-destination", directory];
    execFileSync("npm", pack, { cwd: projectRoot(), stdio: "pipe" });
  });

  after(() => {
    removeDirectory(directory);
  });

  return {
    directory,
    today: () =>
      join(directory, readdirSync(directory).find((file) => file.endsWith(".tgz")) ?? ""),
    release: (test, commit) =>
      buildRelease(commit) ??
      skipBecause(test, `this clone lacks commit ${commit.slice(0, 7)}; run git fetch --unshallow`),
  };
}

/** Replaces the installed package completely, as npm does. */
export function install(tarball: string, program: string): void {
  const installed = join(program, "node_modules", "pulumi-talos-upgrade");
  rmSync(installed, { recursive: true, force: true });
  mkdirSync(installed);
  execFileSync("tar", ["-xzf", tarball, "--strip-components=1", "-C", installed]);
}
