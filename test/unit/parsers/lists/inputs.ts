import { readProfile, updateProfile } from "../../../../provider/inputs/profile";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { readAllowEntry } from "../../../../provider/inputs/allow";
import { parseSchematic } from "../../../../provider/inputs/schematic/canonical-schematic";
import { readParallelism } from "../../../../provider/inputs/fields";
import { parseMatrixAdditions } from "../../../../provider/inputs/support-matrix-file";
import { inputsOf, withoutComputed } from "../../../../provider/lifecycle/engine/properties";
import { readPair, readSize } from "../../../../cli/path/path-summary";
import { readHazards } from "../../../../cli/command-line/describe-refusals";
import { parseCommandLine } from "../../../../cli/command-line/parse-command-line";
import { findProject, readStackSettings, stackArguments } from "../../../../cli/plan/stack-file";
import { readRequest } from "../../../../cli/plan/plan-request";
import { withStackVersions } from "../../../../cli/versions/edit-stack-file";
import { backupCommand } from "../../../../cli/backup/backup";
import { pathCommand } from "../../../../cli/commands/path";
import { planCommand } from "../../../../cli/commands/plan";
import { parseSavedCluster } from "../../../../cli/rehearse/copy/schema";
import { buildCopy } from "../../cli/rehearse/build-copy";
import { type Parser, readsJson, readsText, readsValue, readsYaml } from "../parser";
import { userDirectoriesIn } from "../../../support/user-directories";

const context = {
  environment: { CI: undefined },
  programDirectory: "/srv/program",
  userDirectories: userDirectoriesIn("/home/operator"),
  temporaryDirectories: ["/tmp"],
};

export const inputs = {
  __urn: "urn:pulumi:dev::project::type::cluster",
  talosVersion: "1.13.0",
  kubernetesVersion: "1.35.1",
  upgradeType: "both",
  talosconfig: "context: a",
  kubeconfigPath: "kubeconfig",
  schematic: { customization: { extraKernelArgs: ["a=b"] } },
  nodes: ["cp-1"],
  backup: { directory: "backups" },
  workers: { parallel: "25%", groups: ["zone in (a, b)"] },
  rebootMode: "powercycle",
  drain: { timeoutSeconds: 300, barePods: "evict", localData: "refuse" },
  timeouts: { nodeSeconds: "1800", runSeconds: 7200 },
  maintenanceWindows: [{ days: ["sat"], start: "22:00", end: "5:00", timeZone: "Europe/Berlin" }],
  lease: { name: "a", namespace: "b", durationSeconds: 60, waitSeconds: 0 },
  allow: ["downgrade", "retry-fallback:w-1"],
  onUnreachable: "fail",
  plan: [],
};

/** The engine always passes an object. */
function propertiesOf(value: unknown): Readonly<Record<string, unknown>> {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? (value as Readonly<Record<string, unknown>>) : {};
}

const schematics = [
  "overlay:\n  name: rpi_generic\n  image: siderolabs/sbc-raspberrypi\n  options:\n    data: 0x1F\n    when: 2001-12-14\n    at: 2001-12-14T12:30:00Z\n    text: |\n      a\n      b\ncustomization:\n  extraKernelArgs:\n    - net.ifnames=0\n  meta:\n    - key: 12\n      value: '{a: b}'\n  systemExtensions:\n    officialExtensions:\n      - siderolabs/iscsi-tools\n  secureboot:\n    includeWellKnownCertificates: yes\n  diskImage:\n    sectorSize: 4096\n",
  "customization: {}\n",
];

const schematicObject = {
  customization: {
    meta: [{ key: 12, value: "a" }],
    systemExtensions: { officialExtensions: ["siderolabs/zfs"] },
    bootloader: "sd-boot",
  },
  overlay: { name: "a", image: "b", options: { c: [1, true, null, 1e21] } },
};

const matrix =
  "talos:\n  - minor: 1.15\n    latest: 1.15.2\n    hosts: { from: 1.12, to: 1.15 }\n    kubernetes: { from: 1.32, to: 1.38 }\n    etcd: 3.7\n    upgradeApi: lifecycle\n    installers: [ghcr, factory]\n    source: release notes\nkubernetes:\n  - minor: 1.37\n    latest: 1.37.1\n    kubeletSkew: 3\n    removedApis: [a/v1]\n";

const profile =
  "# the cluster\nname: home\ntalos:\n  version: v1.12.0 # now\n  kubernetes_version: '1.34.1'\n";

export const inputsParsers = (): readonly Parser[] => [
  readsValue("parseRequest", [inputs], (value) => parseRequest(propertiesOf(value), context)),
  readsValue("inputsOf", [{ ...inputs, requested: inputs }], (value) => [
    inputsOf(propertiesOf(value)),
    withoutComputed(propertiesOf(value)),
  ]),
  readsYaml("parseSchematic", schematics, parseSchematic),
  readsValue("parseSchematic of an object", [schematicObject], parseSchematic),
  readsYaml("parseMatrixAdditions", [matrix], (text) => parseMatrixAdditions(text, "matrix.yaml")),
  readsYaml("readProfile", [profile], (text) => [
    readProfile(text, "profile.yaml"),
    updateProfile(text, { talosVersion: "1.13.0" }, "profile.yaml"),
  ]),
  readsText("readAllowEntry", ["downgrade", "generic-image", "retry-fallback:w-1"], readAllowEntry),
  readsText("readParallelism", ["3", "25%", " 10 % "], readParallelism),
];

const stack =
  "encryptionsalt: v1:abc\nconfig:\n  cluster:talosVersion: 1.13.0\n  cluster:kubernetesVersion: 1.30\n  cluster:talosconfig:\n    secure: AAAA\n  cluster:workers:\n    parallel: 25%\n  cluster:nodes: '[\"cp-1\"]'\n  cluster:profile: ../profile.yaml\n  aws:region: eu\n";

const project = "name: cluster\nruntime: nodejs\nmain: dist/index.js\n";

const filesWith = (stackText: string, projectText: string) => ({
  readText: (path: string) =>
    Promise.resolve(path.includes("Pulumi.dev") ? stackText : projectText),
});

const program = {
  commands: [backupCommand, pathCommand, planCommand],
  version: "1.0.0",
  columns: 80,
};

const given = {
  texts: new Map([["stack-file", "Pulumi.dev.yaml"]]),
  lists: new Map<string, readonly string[]>(),
  switches: new Set<string>(),
  positional: undefined,
};

export const cliParsers = (): readonly Parser[] => [
  readsJson("parseSavedCluster", [buildCopy()], parseSavedCluster),
  readsYaml("readStackSettings", [stack], (text) => {
    const read = readStackSettings(text, "cluster");
    return read.kind === "settings" ? stackArguments(read.settings, "/srv", () => false) : read;
  }),
  readsYaml("readRequest", [stack], (text) =>
    readRequest(given, { directory: "/srv", files: filesWith(text, project) }),
  ),
  readsYaml("withStackVersions", [stack], (text) =>
    withStackVersions(text, "cluster", { talosVersion: "1.14.8", kubernetesVersion: "1.37.4" }),
  ),
  readsYaml("findProject", [project], (text) =>
    findProject("/srv/Pulumi.dev.yaml", filesWith("", text)),
  ),
  readsText("readSize", ["3+2", "1", "99+9999"], readSize),
  readsText("readPair", ["1.9.5/1.30.4", "v1.13.0 / v1.36.1"], (text) => [
    readPair("--from", text),
    readPair("--to", text),
  ]),
  readsText("readHazards", ["downgrade", "generic-image"], (text) => readHazards([text])),
  readsText(
    "parseCommandLine",
    [
      "plan --talos 1.13.0 --kubernetes 1.35.1 --talosconfig a --nodes cp-1,w-1 --json",
      "path --from 1.9.5/1.30.4 --to 1.13.0/1.36.1",
      "--get-yargs-completions pulumi-talos-upgrade plan --upgrade-type ",
    ],
    (text) => parseCommandLine(text.slice(0, 10_000).split(" ", 30), program).kind,
  ),
];
