// Which room may import which others. A room is a folder or a file, and may import what lies within it.
const core = [
  "provider/model",
  "provider/errors",
  "provider/ports",
  "backup/(?:settings|subject|manifest|file-names|ports)",
];

const arrows = {
  "provider/model": ["backup/settings"],
  "provider/errors": [],
  "provider/ports": core,
  "provider/releases": ["provider/model"],
  "provider/health-checks": core,
  "provider/storage": core,
  "provider/disruption": core,
  "provider/inputs": [
    "provider/model",
    "provider/errors",
    "backup/(?:settings|arguments|folder/folder-mistakes)",
    "provider/health-checks/expression",
    "provider/releases",
  ],
  "provider/plan": [
    "provider/model",
    "provider/errors",
    "provider/releases",
    "provider/record/fallbacks",
  ],
  "provider/record": [...core, "provider/verify/wait-for"],
  "provider/observe": [...core, "provider/record/fallbacks"],
  "provider/verify": core,
  "provider/rehearse": [...core, "provider/disruption", "provider/releases"],
  "provider/run": [
    ...core,
    "provider/plan",
    "provider/verify",
    "backup",
    "provider/health-checks",
    "provider/storage",
    "provider/disruption",
    "provider/observe/(?:summary|identity)",
  ],
  "provider/talosctl": [...core, "provider/system/run-child"],
  "provider/(?:talos|kubernetes|image-factory|system)": core,
  "provider/shell": [],
  "provider/settings": ["provider/resource", "provider/inputs"],
  "provider/resource": [
    "provider/shell",
    "provider/inputs",
    "provider/settings",
    "provider/model",
    "provider/errors",
    "backup/settings",
  ],
  "provider/index": [
    ...core,
    "provider/resource",
    "provider/inputs",
    "provider/settings",
    "backup/arguments",
  ],
  "backup/(?:settings|subject|manifest|file-names|ports|content)": ["backup", ...core],
  "backup/(?:arguments|folder)": [
    "backup",
    ...core,
    "provider/inputs/(?:fields|mistake|defaults|unknown-values)",
    "provider/lifecycle/joints",
  ],
  "backup/(?:ensure-backup|take|keep|seal)": ["backup", ...core],
  "backup/(?:prove|stores)": [
    "backup",
    ...core,
    "provider/system/(?:environment|run-child|scratch-folder)",
  ],
  "backup/schedule": ["provider/index", "backup/arguments"],
  components: ["provider/index", "backup/schedule"],
  stacks: ["provider/index", "components"],
  index: ["provider/index", "components"],
  "(?:cli|backup/(?:commands|restore))": ["cli", "backup", "provider", "sandbox"],
  // What judges a live cluster there is talosctl and kubectl, and no code of ours.
  accept: ["demo/pulumi-stack", "tools/find-tools", "tools/project-root"],
  "sandbox/world": ["provider/model"],
  "sandbox/invariants": ["sandbox/world", "provider/model"],
  "sandbox/(?:talos|kubernetes)-api": ["sandbox/world", "proto"],
  "sandbox/processes": ["sandbox/(?:world|talos-api|kubernetes-api)", "proto"],
  // Simulated upgrades run the real adapters, too.
  "sandbox/in-process": ["sandbox/world", "sandbox/kubernetes-api", "provider/kubernetes", ...core],
  proto: [],
};

const within = (room) => `^${room}(?:/|\\.ts$)`;

export default {
  forbidden: [
    { name: "no circle", severity: "error", from: {}, to: { circular: true } },
    {
      name: "a room of the provider needs its arrows in .dependency-cruiser.mjs",
      severity: "error",
      from: {
        path: "^provider/",
        pathNot: ["provider/lifecycle", ...Object.keys(arrows)].map(within),
      },
      to: {},
    },
    ...Object.entries(arrows).map(([room, mayImport]) => ({
      name: `${room} may import ${mayImport.join(", ") || "no other room"}`,
      severity: "error",
      from: { path: within(room) },
      to: { pathNot: [room, ...mayImport].map(within), dependencyTypes: ["local"] },
    })),
  ],
  options: {
    tsPreCompilationDeps: true,
    exclude: "^(?:node_modules|dist|scratch|test|bench)/",
  },
};
