/* eslint-disable @typescript-eslint/no-require-imports -- an import cannot be serialised, and a remark inside would be */
import type * as fs from "node:fs";
import type * as nodeModule from "node:module";
import type * as pulumi from "@pulumi/pulumi";

/**
 * The dynamic provider as Pulumi stores it. Its source is serialized into the state of every resource and evaluated in
 * another process, in the program's directory, so it only forwards to the installed package. Treat the source as a
 * storage format: existing state must keep finding `v1` in `pulumi-talos-upgrade/runtime`.
 */
export const shell: pulumi.dynamic.ResourceProvider = {
  check: (olds, news) => loadLifecycle().check(olds, news),
  diff: (id, olds, news) => loadLifecycle().diff(id, olds, news),
  create: (inputs) => loadLifecycle().create(inputs),
  read: (id, props) => loadLifecycle().read(id, props),
  update: (id, olds, news) => loadLifecycle().update(id, olds, news),
  // It only says that nothing on the cluster is touched. Who removes the resource may have removed the package with it.
  delete: async (id, props) => {
    let lifecycle: Lifecycle;
    try {
      lifecycle = loadLifecycle();
    } catch {
      return;
    }
    await lifecycle.delete(id, props);
  },
};

type Lifecycle = Required<Omit<pulumi.dynamic.ResourceProvider, "configure">>;

function loadLifecycle(): Lifecycle {
  try {
    const runtime = findRequire()("pulumi-talos-upgrade/runtime") as { v1: Lifecycle };
    return runtime.v1;
  } catch (error) {
    throw new Error(
      "pulumi-talos-upgrade cannot be loaded from " +
        process.cwd() +
        ". Nothing was changed. Run `npm ci` there (and `npm run build` in a checkout of pulumi-talos-upgrade), then try again. Reason: " +
        String(error),
      { cause: error },
    );
  }
}

// The package is looked up from the working directory, the program's folder. Where it belongs to a library, pnpm
// and workspaces may hide it from the program: then it is looked up through the libraries, nearest first.
function findRequire(): NodeJS.Require {
  const { createRequire } = require("node:module") as typeof nodeModule;
  const { existsSync, readFileSync, realpathSync } = require("node:fs") as typeof fs;
  const folders = [process.cwd()];
  for (const folder of folders) {
    const found = createRequire(folder + "/_.js");
    try {
      found.resolve("pulumi-talos-upgrade/runtime");
      return found;
    } catch {
      const manifest = folder + "/package.json";
      const { dependencies, devDependencies } = (
        existsSync(manifest) ? JSON.parse(readFileSync(manifest, "utf8")) : {}
      ) as Record<string, object | undefined>;
      for (const name of Object.keys({ ...devDependencies, ...dependencies })) {
        const places = (found.resolve.paths(name) || []).map((place) => place + "/" + name);
        const library = places.find((place) => existsSync(place));
        if (library && !folders.includes(realpathSync(library)))
          folders.push(realpathSync(library));
      }
    }
  }
  return createRequire(process.cwd() + "/_.js");
}
