import { satisfies } from "semver";
import { officialTalosReleases } from "../provider/adapters/system/environment";
import { goProcessor } from "./environment";
import type { GoBuild, Release, Tool } from "./tool";

const engineVersion = "3.259.0";
const languageHostVersion = "3.60.0";
const launcher = "pulumi-resource-pulumi-nodejs";
const versionSymbol = "github.com/pulumi/pulumi/sdk/v3/go/common/version.Version";

const engineBuild: GoBuild = {
  module: "pulumi",
  package: "github.com/pulumi/pulumi/pkg/v3/cmd/pulumi",
  program: "pulumi",
  tags: "osusergo,grpcnotrace",
  linkerFlags: `-w -s -X ${versionSymbol}=v${engineVersion}`,
};

const languageHostBuild: GoBuild = {
  module: "pulumi-language-nodejs",
  package: "github.com/pulumi/pulumi/sdk/v3/nodejs/cmd/pulumi-language-nodejs",
  program: "pulumi-language-nodejs",
  tags: "",
  linkerFlags: `-w -s -X ${versionSymbol}=v${languageHostVersion}`,
};

/** The Pulumi CLI with its Node.js language host and the dynamic provider launcher. */
export const pulumi: Tool = {
  name: "pulumi",
  version: engineVersion,
  wanted: "3.198 or newer, below 4",
  accepts: (version) => satisfies(version, ">=3.198.0 <4.0.0-0", { includePrerelease: true }),
  versionCommand: { arguments: ["version"], pattern: /^v?(\d+\.\d+\.\d+\S*)/m },
  companions: ["pulumi-language-nodejs", launcher],
  variables: [{ name: "PULUMI_TALOS_UPGRADE_PULUMI", isExact: true }],
  release: pulumiRelease(engineVersion),
  builds: [engineBuild, languageHostBuild],
  packageFiles: [{ file: launcher, from: `node_modules/@pulumi/pulumi/${launcher}` }],
};

const currentVersion = "3.281.0";

/** A recent Pulumi CLI, for the matrix. */
export const currentPulumi: Tool = {
  ...pulumi,
  version: currentVersion,
  wanted: "3.281 or newer, below 4",
  accepts: (version) => satisfies(version, `^${currentVersion}`),
  variables: [{ name: "PULUMI_TALOS_UPGRADE_PULUMI", isExact: false }],
  release: pulumiRelease(currentVersion),
  builds: [
    {
      ...engineBuild,
      module: "pulumi-current",
      linkerFlags: `-w -s -X ${versionSymbol}=v${currentVersion}`,
    },
    languageHostBuild,
  ],
};

function pulumiRelease(version: string): Release {
  return {
    addressVariable: "PULUMI_TALOS_UPGRADE_PULUMI_RELEASES",
    address: "https://get.pulumi.com/releases/sdk",
    file: ({ system, processor }) => `pulumi-v${version}-${system}-${processor}.tar.gz`,
    checksums: `pulumi-${version}-checksums.txt`,
    form: "tar.gz",
  };
}

/** A language host of Pulumi, for tests of the plugin. An installation of Pulumi on PATH has all of them. */
function languageHost(language: string, version: string): Tool {
  return {
    name: `pulumi-language-${language}`,
    version,
    wanted: "of any version",
    accepts: () => true,
    versionCommand: undefined,
    companions: [],
    variables: [{ name: `PULUMI_TALOS_UPGRADE_${language.toUpperCase()}_HOST`, isExact: true }],
    release: undefined,
    builds: [],
    packageFiles: [],
  };
}

function hostBuild(language: string, goPackage: string): GoBuild {
  const program = `pulumi-language-${language}`;
  return { module: program, package: goPackage, program, tags: "", linkerFlags: "-w -s" };
}

const pythonHostVersion = "3.125.0";

export const pythonHost: Tool = {
  ...languageHost("python", pythonHostVersion),
  companions: ["pulumi-language-python-exec"],
  release: pulumiRelease(pythonHostVersion),
  condaPackage: "pulumi-sdk-python",
};

export const goHost: Tool = {
  ...languageHost("go", languageHostVersion),
  builds: [hostBuild("go", "github.com/pulumi/pulumi/sdk/v3/go/pulumi-language-go")],
};

export const yamlHost: Tool = {
  ...languageHost("yaml", "1.36.0"),
  builds: [hostBuild("yaml", "github.com/pulumi/pulumi-yaml/cmd/pulumi-language-yaml")],
};

const buildable = ["1.9.5", "1.10.0", "1.11.0", "1.12.0", "1.13.0"];

/** The talosctl of one exact version. */
export function talosctl(version: string): Tool {
  return {
    name: "talosctl",
    version,
    wanted: version,
    accepts: (found) => found === version,
    versionCommand: {
      arguments: ["version", "--client"],
      pattern: /^\s*(?:Tag:|Talos)\s+v(\S+)/m,
    },
    companions: [],
    variables: [
      { name: exactVariable(version), isExact: true },
      { name: "PULUMI_TALOS_UPGRADE_TALOSCTL", isExact: false },
    ],
    release: {
      addressVariable: "PULUMI_TALOS_UPGRADE_TALOS_RELEASES",
      address: officialTalosReleases,
      file: (platform) => `v${version}/talosctl-${platform.system}-${goProcessor(platform)}`,
      checksums: `v${version}/sha256sum.txt`,
      form: "program",
    },
    builds: buildable.includes(version) ? [goBuild(version)] : [],
    packageFiles: [],
  };
}

function exactVariable(version: string): string {
  return `PULUMI_TALOS_UPGRADE_TALOSCTL_${version.toUpperCase().replace(/[^A-Z0-9]/g, "_")}`;
}

function goBuild(version: string): Tool["builds"][number] {
  return {
    module: `talosctl-${version}`,
    package: "github.com/siderolabs/talos/cmd/talosctl",
    program: "talosctl",
    tags: "grpcnotrace",
    linkerFlags: "-w -s",
  };
}

/** The etcd server of this version, which is built from `module` if it cannot be downloaded. */
export function etcdRelease(version: string, module = `etcd-${version}`): Tool {
  return {
    name: "etcd",
    version,
    wanted: version,
    accepts: (found) => found === version,
    versionCommand: { arguments: ["--version"], pattern: /^etcd Version: (\S+)/m },
    companions: [],
    variables: [],
    release: {
      addressVariable: "PULUMI_TALOS_UPGRADE_ETCD_RELEASES",
      address: "https://github.com/etcd-io/etcd/releases/download",
      file: (platform) =>
        `v${version}/etcd-v${version}-${platform.system}-${goProcessor(platform)}.tar.gz`,
      checksums: `v${version}/SHA256SUMS`,
      form: "tar.gz",
    },
    builds: [
      {
        module,
        package: "go.etcd.io/etcd/server/v3",
        program: "etcd",
        tags: "",
        linkerFlags: "-w -s",
      },
    ],
    packageFiles: [],
  };
}

/** The etcd server, for tests with real members. */
export const etcd: Tool = {
  ...etcdRelease("3.6.8", "etcd"),
  variables: [{ name: "PULUMI_TALOS_UPGRADE_ETCD", isExact: true }],
};

/** One patch of each minor from which etcd supports the upgrade to the next. */
export const etcdMinors = ["3.5.30", "3.6.12", "3.7.1"] as const;

/** etcd's snapshot tool. It ships in the same archive as the server. */
export const etcdutl: Tool = {
  ...etcd,
  name: "etcdutl",
  versionCommand: { arguments: ["version"], pattern: /^etcdutl version: (\S+)/m },
  variables: [{ name: "PULUMI_TALOS_UPGRADE_ETCDUTL", isExact: true }],
  builds: [
    {
      module: "etcdutl",
      package: "go.etcd.io/etcd/etcdutl/v3",
      program: "etcdutl",
      tags: "",
      linkerFlags: "-w -s",
    },
  ],
};

const kubernetesVersion = "1.35.0";
const versionPackage = "k8s.io/component-base/version";

/** The Kubernetes API server, for tests against the real one. Releases exist for Linux only; elsewhere it is built. */
export const kubeApiserver: Tool = {
  name: "kube-apiserver",
  version: kubernetesVersion,
  wanted: kubernetesVersion,
  accepts: (found) => found === kubernetesVersion,
  versionCommand: { arguments: ["--version"], pattern: /^Kubernetes v(\S+)/m },
  companions: [],
  variables: [{ name: "PULUMI_TALOS_UPGRADE_KUBE_APISERVER", isExact: true }],
  release: {
    addressVariable: "PULUMI_TALOS_UPGRADE_KUBERNETES_RELEASES",
    address: "https://dl.k8s.io",
    file: (platform) => `v${kubernetesVersion}/bin/${platformPath(platform)}/kube-apiserver`,
    checksums: (platform) =>
      `v${kubernetesVersion}/bin/${platformPath(platform)}/kube-apiserver.sha256`,
    form: "program",
  },
  builds: [
    {
      module: "kube-apiserver",
      package: "k8s.io/kubernetes/cmd/kube-apiserver",
      program: "kube-apiserver",
      tags: "",
      linkerFlags: [
        "-w -s",
        `-X ${versionPackage}.gitVersion=v${kubernetesVersion}`,
        `-X ${versionPackage}.gitMajor=1`,
        `-X ${versionPackage}.gitMinor=35`,
      ].join(" "),
    },
  ],
  packageFiles: [],
};

function platformPath(platform: Parameters<Release["file"]>[0]): string {
  return `${platform.system}/${goProcessor(platform)}`;
}

const ageVersion = "1.3.2";
const passphrasePlugin = "age-plugin-batchpass";

/** The original age, for tests that read its files. The plugin accepts a passphrase without a terminal. */
export const age: Tool = {
  name: "age",
  version: ageVersion,
  wanted: "1.3",
  accepts: (found) => found.startsWith("1.3."),
  versionCommand: { arguments: ["--version"], pattern: /^v?(\d\S*)/m },
  companions: [passphrasePlugin],
  variables: [{ name: "PULUMI_TALOS_UPGRADE_AGE", isExact: true }],
  release: undefined,
  builds: ["age", passphrasePlugin].map((program) => ({
    module: "age",
    package: `filippo.io/age/cmd/${program}`,
    program,
    tags: "",
    linkerFlags: "-w -s",
  })),
  packageFiles: [],
};

const versitygwVersion = "1.8.0";
const releaseSystems: Readonly<Record<string, string>> = { linux: "Linux", darwin: "Darwin" };

/** An S3 server that stores objects in a directory, for tests of backup stores. */
export const versitygw: Tool = {
  name: "versitygw",
  version: versitygwVersion,
  wanted: versitygwVersion,
  accepts: (found) => found === versitygwVersion,
  versionCommand: { arguments: ["--version"], pattern: /^Version\s*: v?(\S+)/m },
  companions: [],
  variables: [{ name: "PULUMI_TALOS_UPGRADE_VERSITYGW", isExact: true }],
  release: {
    addressVariable: "PULUMI_TALOS_UPGRADE_VERSITYGW_RELEASES",
    address: "https://github.com/versity/versitygw/releases/download",
    file: (platform) => {
      const system = releaseSystems[platform.system] ?? platform.system;
      const processor = platform.processor === "x64" ? "x86_64" : goProcessor(platform);
      return `v${versitygwVersion}/versitygw_v${versitygwVersion}_${system}_${processor}.tar.gz`;
    },
    checksums: `v${versitygwVersion}/checksums.txt`,
    form: "tar.gz",
  },
  builds: [
    {
      module: "versitygw",
      package: "github.com/versity/versitygw/cmd/versitygw",
      program: "versitygw",
      tags: "",
      linkerFlags: `-w -s -X main.Version=${versitygwVersion}`,
    },
  ],
  packageFiles: [],
};
