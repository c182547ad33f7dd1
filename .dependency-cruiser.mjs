import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import ts from "typescript";

// What each directory may import besides itself. The first matching row applies.
const core = "provider/(model|errors|ports|workloads/pod)";
const stages = "provider/(?!adapters|lifecycle)";

const allowed = [
  ["provider/errors", []],
  ["provider/shell", []],
  ["provider/(model|ports)", [core, "provider/backup/ports"]],
  ["provider/adapters", [core]],
  ["provider/workloads", [core]],
  // The only place where ports meet adapters.
  ["provider/lifecycle", ["provider"]],
  ["provider/running-versions", [stages, "provider/lifecycle/connect/read-running-versions"]],
  // Backup stores, and the verification of a snapshot, use files and processes directly.
  ["provider/backup/(stores|verify)", [stages, "provider/adapters/system"]],
  ["provider/state", [core, "provider/backup/file-names"]],
  ["provider/plan", ["provider/(model|errors|releases|state/(fallbacks|rollbacks))"]],
  ["provider", [stages]],
  [
    "components",
    [
      "provider/(index|inputs/(backup-arguments|defaults|fields|schema-errors|validation-error))",
      "provider/ports/(leases|object-counts)",
      "provider/model/output-path",
    ],
  ],
  ["plugin", ["provider/index", "components"]],
  ["stacks", ["provider/index", "components"]],
  // A rule that the provider shared with the simulator could be wrong in both without a test failing.
  ["simulator/(cluster|invariants)", ["simulator/cluster", "provider/model"]],
  // The simulated clients retry as the real ones do.
  [
    "simulator",
    [core, "provider/adapters/(kubernetes|talos/retry-reads)", "provider/backup/ports"],
  ],
  ["cli", ["simulator", "provider"]],
  ["scripts", ["cli", "simulator", "provider"]],
  // Only talosctl and kubectl evaluate a live cluster there.
  ["test/e2e/accept", ["scripts"]],
];

// In both lists, each may import only those before it.
const order = ["state", "lease", "observe", "plan", "gate", "run", "lifecycle"];
const layers = ["job", "cluster", "upgrade", "analysis", "recovery"];

// Any directory may import these, as `allowed` says, so they take no part in the order of their own directories.
const leaves = /^provider\/(workloads\/pod|backup\/(ports|file-names))$/;

/** The two entries of one directory that an import connects. `x.ts` and `x/` count as one entry. */
function siblingsBetween(file, imported) {
  const [from, to] = [file, imported].map((path) => path.replace(/\.[jt]s$/, "").split("/"));
  const level = from.findIndex((name, index) => name !== to[index]);
  if (level === -1 || level >= to.length || leaves.test(to.join("/"))) return undefined;
  return [from, to].map((names) => names.slice(0, level + 1).join("/"));
}

/** Each import between siblings that is part of a cycle. A rule sees only one import, so it cannot find them. */
function cyclicSiblings(root) {
  const imports = new Map();
  for (const name of readdirSync(root, { recursive: true })) {
    if (!name.endsWith(".ts")) continue;
    const file = posix.join(root, name);
    for (const { fileName } of ts.preProcessFile(readFileSync(file, "utf8")).importedFiles) {
      if (!fileName.startsWith(".")) continue;
      const [from, to] = siblingsBetween(file, posix.join(posix.dirname(file), fileName)) ?? [];
      if (from !== undefined) imports.set(from, new Set(imports.get(from)).add(to));
    }
  }
  const reachableFrom = (start) => {
    const reached = new Set([start]);
    for (const each of reached) for (const next of imports.get(each) ?? []) reached.add(next);
    return reached;
  };
  return [...imports].flatMap(([from, targets]) =>
    [...targets].filter((to) => reachableFrom(to).has(from)).map((to) => [from, to]),
  );
}

export default {
  forbidden: [
    { name: "no import cycle", severity: "error", from: {}, to: { circular: true } },
    ...cyclicSiblings("provider").map(([from, to]) => ({
      name: `${from} may not import ${to}, which leads back to it`,
      severity: "error",
      from: { path: `^${from}[./]` },
      to: { path: `^${to}[./]` },
    })),
    ...order.slice(0, -1).map((directory, index) => ({
      name: `provider/${directory} may not import a later stage`,
      severity: "error",
      from: { path: `^provider/${directory}/` },
      to: { path: `^provider/(${order.slice(index + 1).join("|")})/` },
    })),
    ...layers.slice(0, -1).map((layer, index) => ({
      name: `provider/run/${layer} may not import a later layer`,
      severity: "error",
      from: { path: `^provider/run/${layer}/` },
      to: { path: `^provider/run/(${layers.slice(index + 1).join("|")})/` },
    })),
    {
      name: "only provider/lifecycle may import provider/run",
      severity: "error",
      from: { path: "^provider/", pathNot: "^provider/(run/|lifecycle)" },
      to: { path: "^provider/run/" },
    },
    ...allowed.map(([directory, others], row) => ({
      name: `${directory} may import ${others.join(", ") || "nothing else"}`,
      severity: "error",
      from: { path: `^${directory}`, pathNot: allowed.slice(0, row).map(([each]) => `^${each}`) },
      to: {
        pathNot: [...(directory === "provider" ? [] : [directory]), ...others].map(
          (each) => `^${each}`,
        ),
        dependencyTypes: ["local"],
      },
    })),
  ],
  options: {
    tsPreCompilationDeps: true,
    exclude: "^(node_modules|dist|scratch|scripts/tools|stacks/provisioning|test/(?!e2e/accept))",
  },
};
