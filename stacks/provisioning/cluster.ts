import * as pulumi from "@pulumi/pulumi";
import * as talos from "@pulumiverse/talos";
import { runningVersions } from "pulumi-talos-upgrade";

interface Machine {
  readonly name: string;
  readonly address: string;
  readonly role: "controlplane" | "worker";
}

const config = new pulumi.Config();
const clusterName = config.require("clusterName");
export const machines = config.requireObject<Machine[]>("machines");
const ownPatches = (config.getObject<object[]>("patches") ?? []).map((patch) =>
  JSON.stringify(patch),
);

export const versions = {
  talosVersion: config.require("talosVersion"),
  kubernetesVersion: config.require("kubernetesVersion"),
};
export const controlPlaneNodes = machines
  .filter(({ role }) => role === "controlplane")
  .map(({ address }) => address);
export const endpoints = config.getObject<string[]>("endpoints") ?? controlPlaneNodes;

const secrets = new talos.machine.Secrets("secrets");
export const { clientConfiguration } = secrets;

const contract = config.require("versionContract");

function installerPatch(talosVersion: string): string {
  const image = `${config.require("installer")}:v${talosVersion}`;
  // A patch of this document replaces its disk selector, so your own patches, which follow it, must set one.
  return JSON.stringify(
    Number(contract.split(".")[1]) >= 14
      ? { apiVersion: "v1alpha1", kind: "UnattendedInstallConfig", installer: { image } }
      : { machine: { install: { image } } },
  );
}

export function generate(
  { role }: Machine,
  wanted: pulumi.Input<typeof versions>,
): pulumi.Output<string> {
  const { talosVersion, kubernetesVersion } = pulumi.output(wanted);
  return talos.machine.getConfigurationOutput({
    clusterName,
    clusterEndpoint: config.require("clusterEndpoint"),
    machineType: role,
    machineSecrets: secrets.machineSecrets,
    talosVersion: contract,
    kubernetesVersion,
    configPatches: [talosVersion.apply(installerPatch), ...ownPatches],
  }).machineConfiguration;
}

// The configurations get the versions that the nodes run now. The stack's own versions reach only a new cluster.
// Never use `running` for a machine's user data or boot image: every upgrade would replace the machine. See machines.ts.
export const running = runningVersions({
  clientConfiguration,
  endpoints,
  nodes: machines.map(({ address }) => address),
  // These show which document holds each image.
  configurations: Object.fromEntries(
    machines.map((machine) => [machine.address, generate(machine, versions)]),
  ),
  initial: versions,
});

const applied = machines.map(
  (machine) =>
    new talos.machine.ConfigurationApply(machine.name, {
      clientConfiguration,
      node: machine.address,
      machineConfigurationInput: generate(machine, running),
      // They matter while nodes run different versions, as after a stopped upgrade.
      configPatches: running.nodes[machine.address].patches,
    }),
);

export const bootstrap = new talos.machine.Bootstrap(
  "bootstrap",
  { clientConfiguration, node: controlPlaneNodes[0] },
  { dependsOn: applied },
);

export const talosconfig = pulumi.secret(
  talos.client.getConfigurationOutput({ clusterName, clientConfiguration, endpoints }).talosConfig,
);
