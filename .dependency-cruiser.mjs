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

// Each may import only those before it.
const order = ["state", "lease", "observe", "plan", "gate", "run", "lifecycle"];

/** The sibling directories that an import crosses. Undefined within a directory, and to or from its subdirectories. */
function siblingsBetween(file, imported) {
  const [from, to] = [file, imported].map((path) => posix.dirname(path).split("/"));
  const level = from.findIndex((name, index) => name !== to[index]);
  if (level === -1 || level >= to.length) return undefined;
  return [from, to].map((names) => names.slice(0, level + 1).join("/"));
}

/** Both directions of each pair of siblings that import each other. A rule sees only one import, so it cannot find them. */
function mutualSiblings(root) {
  const imports = new Map();
  for (const name of readdirSync(root, { recursive: true })) {
    if (!name.endsWith(".ts")) continue;
    const file = posix.join(root, name);
    for (const { fileName } of ts.preProcessFile(readFileSync(file, "utf8")).importedFiles) {
      if (!fileName.startsWith(".")) continue;
      const siblings = siblingsBetween(file, posix.join(posix.dirname(file), fileName));
      if (siblings !== undefined) imports.set(siblings.join(), siblings);
    }
  }
  return [...imports.values()].filter(([from, to]) => imports.has([to, from].join()));
}

export default {
  forbidden: [
    { name: "no import cycle", severity: "error", from: {}, to: { circular: true } },
    ...mutualSiblings("provider").map(([from, to]) => ({
      name: `${from} and ${to} may not import each other`,
      severity: "error",
      from: { path: `^${from}/` },
      to: { path: `^${to}/` },
    })),
    ...order.slice(0, -1).map((directory, index) => ({
      name: `provider/${directory} may not import a later stage`,
      severity: "error",
      from: { path: `^provider/${directory}/` },
      to: { path: `^provider/(${order.slice(index + 1).join("|")})/` },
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
