import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const entry = "provider/lifecycle.ts";
const output = "dist/provider/runtime.js";
const licences = "dist/provider/runtime.licences.txt";

/**
 * These have hundreds of files and are slow to load. Everything that parses network traffic or encrypts stays a
 * dependency, so that users get its security updates without a release of this package.
 */
const bundledPackages = ["zod", "execa"];

/**
 * Bundles the runtime into one file, which halves the time that every preview spends loading it. A long run then also
 * keeps its code if node_modules changes. Names are not minified, so that stack traces keep them.
 */
export async function bundleRuntime(root) {
  if (!existsSync(join(root, entry))) return;
  // Not imported statically: this file is loaded before the dependencies are installed.
  const { build } = await import("esbuild");
  const { dependencies, peerDependencies } = readManifest(root);
  const packages = Object.keys({ ...dependencies, ...peerDependencies });
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [entry],
    outfile: output,
    bundle: true,
    platform: "node",
    target: "node26",
    minifyWhitespace: true,
    lineLimit: 120,
    external: packages.filter((name) => !bundledPackages.includes(name)),
    plugins: [adaptSources(root)],
    metafile: true,
    logLevel: "silent",
  });
  writeFileSync(join(root, licences), licenceNotices(root, Object.keys(metafile.inputs)));
}

function adaptSources(root) {
  const load = ({ path }) => {
    const directory = relative(join(root, dirname(entry)), dirname(path)).replaceAll("\\", "/");
    const contents = readFileSync(path, "utf8")
      // Spawned scripts, such as the supervisor, stay where tsc writes them.
      .replace(/\b__dirname\b/g, `require("node:path").join(__dirname, "${directory}")`)
      // Only in this form can esbuild drop the unused parts of zod, such as its translations.
      .replace('import { z } from "zod"', 'import * as z from "zod"');
    return { contents, loader: "ts" };
  };
  return { name: "adapt-sources", setup: (build) => build.onLoad({ filter: /\.ts$/ }, load) };
}

/** The licence of every bundled package. */
function licenceNotices(root, inputs) {
  const directories = inputs.flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [],
  );
  const notices = [...new Set(directories)].sort().map((each) => noticeOf(join(root, each)));
  return `${["runtime.js includes the following packages.", ...notices].join("\n\n")}\n`;
}

function noticeOf(directory) {
  const { name, version } = readManifest(directory);
  const file = readdirSync(directory).find((each) => /^licen[cs]e/i.test(each));
  if (file === undefined) throw new Error(`${name} cannot be bundled: it has no licence file`);
  return `${name}@${version}\n\n${readFileSync(join(directory, file), "utf8").trim()}`;
}

function readManifest(directory) {
  return JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
}
