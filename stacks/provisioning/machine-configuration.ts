import * as pulumi from "@pulumi/pulumi";

export interface MachineConfigurationArgs {
  /** Address of the node, as Talos knows it. */
  node: pulumi.Input<string>;
  role: "controlplane" | "worker";
  /** Path of a talosconfig file. */
  talosconfigPath: pulumi.Input<string>;
  /** Path of the talosctl binary. */
  talosctl: pulumi.Input<string>;
  /** Kubernetes version to set in the configuration, without `v`. */
  kubernetesVersion: pulumi.Input<string>;
  /** Installer image to set in the configuration. */
  installerImage: pulumi.Input<string>;
}

/**
 * Keeps the versions in one node's machine configuration at those in the profile. Every update of a provisioning stack
 * does this, so the stack must learn about upgrades. The rest of the configuration is unchanged.
 */
export class MachineConfiguration extends pulumi.dynamic.Resource {
  constructor(name: string, args: MachineConfigurationArgs, opts?: pulumi.CustomResourceOptions) {
    super(patcher, name, { ...args }, opts, "talos", "MachineConfiguration");
  }
}

interface Inputs {
  readonly node: string;
  readonly role: "controlplane" | "worker";
  readonly talosconfigPath: string;
  readonly talosctl: string;
  readonly kubernetesVersion: string;
  readonly installerImage: string;
}

const patcher: pulumi.dynamic.ResourceProvider<Inputs, Inputs> = {
  create: async (inputs) => {
    await patch(inputs);
    return { id: inputs.node, outs: inputs };
  },
  update: async (_id, _olds, inputs) => {
    await patch(inputs);
    return { outs: inputs };
  },
};

/** Patches the live configuration like `talosctl patch machineconfig`; `no-reboot` where the changes allow it. */
async function patch(inputs: Inputs): Promise<void> {
  const { execFile } = await import("node:child_process");
  const { homedir } = await import("node:os");
  // Expanded only here, so that the inputs are the same on every machine.
  const expand = (path: string): string => path.replace(/^~(?=\/)/, homedir());
  const argv = [
    ...["--talosconfig", expand(inputs.talosconfigPath), "--nodes", inputs.node],
    ...["patch", "machineconfig", "--mode", "no-reboot", "--patch", patchOf(inputs)],
  ];
  await new Promise<void>((resolve, reject) => {
    execFile(expand(inputs.talosctl), argv, (error, _output, stderr) => {
      if (error === null) resolve();
      else reject(new Error(`talosctl patch machineconfig on ${inputs.node}: ${stderr}`));
    });
  });
}

function patchOf({ role, kubernetesVersion, installerImage }: Inputs): string {
  const image = (name: string) => `registry.k8s.io/${name}:v${kubernetesVersion}`;
  const machine = {
    install: { image: installerImage },
    kubelet: { image: `ghcr.io/siderolabs/kubelet:v${kubernetesVersion}` },
  };
  const cluster = {
    apiServer: { image: image("kube-apiserver") },
    controllerManager: { image: image("kube-controller-manager") },
    scheduler: { image: image("kube-scheduler") },
    proxy: { image: image("kube-proxy") },
  };
  return JSON.stringify(role === "controlplane" ? { machine, cluster } : { machine });
}
