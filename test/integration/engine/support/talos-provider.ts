import * as childProcess from "node:child_process";
import * as fs from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { parse } from "yaml";

// A stand-in for the part of `@pulumiverse/talos` 0.8 that stacks/provisioning uses. It takes its secrets and its
// generated configurations from a simulated cluster, and applies configurations with the real talosctl.

/** The content of the file that the variable TALOS_STAND_IN names. */
export interface StandInSettings {
  readonly talosctl: string;
  readonly talosconfigPath: string;
  /** By machine type. */
  readonly configurations: Readonly<Record<string, string>>;
}

function settings(): StandInSettings {
  return JSON.parse(
    fs.readFileSync(process.env["TALOS_STAND_IN"] ?? "", "utf8"),
  ) as StandInSettings;
}

type Inputs<Values> = { readonly [Name in keyof Values]: pulumi.Input<Values[Name]> };
type Texts = pulumi.Input<pulumi.Input<string>[]>;
type ClientConfiguration = Record<"caCertificate" | "clientCertificate" | "clientKey", string>;

interface Access {
  readonly clientConfiguration: pulumi.Input<Inputs<ClientConfiguration>>;
}

class Secrets extends pulumi.ComponentResource {
  readonly clientConfiguration: pulumi.Output<ClientConfiguration>;
  readonly machineSecrets = pulumi.secret({ cluster: { id: "stand-in" } });

  constructor(name: string) {
    super("stand-in:machine:Secrets", name);
    const { contexts } = parse(fs.readFileSync(settings().talosconfigPath, "utf8")) as {
      contexts: Record<string, Record<"ca" | "crt" | "key", string>>;
    };
    const { ca = "", crt = "", key = "" } = Object.values(contexts)[0] ?? {};
    this.clientConfiguration = pulumi.secret({
      caCertificate: ca,
      clientCertificate: crt,
      clientKey: key,
    });
  }
}

type GeneratorArgs = Inputs<
  Record<
    "clusterName" | "clusterEndpoint" | "machineType" | "talosVersion" | "kubernetesVersion",
    string
  > & {
    machineSecrets: { cluster: { id: string } };
  }
> & { readonly configPatches: Texts };

function getConfigurationOutput(
  args: GeneratorArgs,
): pulumi.Output<{ machineConfiguration: string }> {
  return pulumi.output(args).apply(({ machineType, kubernetesVersion, configPatches }) => {
    const { talosctl, talosconfigPath, configurations } = settings();
    const file = `${talosconfigPath}-generated.yaml`;
    const images = /(\/kube(?:let|-[a-z-]+)):v[\d.]+/g;
    fs.writeFileSync(
      file,
      (configurations[machineType] ?? "").replace(images, `$1:v${kubernetesVersion}`),
    );
    const patches = configPatches.flatMap((patch) => ["--patch", patch]);
    const command = ["machineconfig", "patch", file, ...patches];
    return {
      machineConfiguration: childProcess.execFileSync(talosctl, command, { encoding: "utf8" }),
    };
  });
}

interface Applied extends Omit<StandInSettings, "configurations"> {
  readonly node: string;
  readonly machineConfigurationInput: string;
  readonly configPatches: readonly string[];
}

async function applyConfiguration(inputs: Applied): Promise<{ id: string; outs: Applied }> {
  const { execFileSync } = await import("node:child_process");
  const { writeFileSync, rmSync } = await import("node:fs");
  const { talosctl, talosconfigPath, node, machineConfigurationInput, configPatches } = inputs;
  const file = `${talosconfigPath}-${node}.yaml`;
  writeFileSync(file, machineConfigurationInput);
  const patches = configPatches.flatMap((patch) => ["--config-patch", patch]);
  const command = ["apply-config", "--talosconfig", talosconfigPath, "-n", node, "-f", file];
  execFileSync(talosctl, [...command, ...patches], { stdio: "pipe" });
  rmSync(file);
  return { id: node, outs: inputs };
}

/** Like the original, it reads no drift, and applies the whole configuration whenever an input changes. */
class ConfigurationApply extends pulumi.dynamic.Resource {
  constructor(
    name: string,
    args: Access &
      Inputs<Record<"node" | "machineConfigurationInput", string>> & { configPatches: Texts },
  ) {
    const { talosctl, talosconfigPath } = settings();
    const provider: pulumi.dynamic.ResourceProvider<Applied, Applied> = {
      create: applyConfiguration,
      update: (_id, _olds, news) => applyConfiguration(news),
    };
    super(provider, name, { ...args, talosctl, talosconfigPath });
  }
}

class Bootstrap extends pulumi.dynamic.Resource {
  constructor(
    name: string,
    args: Access & Inputs<{ node: string }>,
    opts: pulumi.CustomResourceOptions,
  ) {
    super(
      { create: () => Promise.resolve({ id: "bootstrapped", outs: {} }) },
      name,
      { ...args },
      opts,
    );
  }
}

export const machine = { Secrets, getConfigurationOutput, ConfigurationApply, Bootstrap };

export const client = {
  getConfigurationOutput: (
    args: Access & { clusterName: pulumi.Input<string>; endpoints: Texts },
  ): pulumi.Output<{ talosConfig: string }> =>
    pulumi.output(args).apply(({ clusterName: context, endpoints, clientConfiguration }) => {
      const { caCertificate: ca, clientCertificate: crt, clientKey: key } = clientConfiguration;
      const contexts = { [context]: { endpoints, ca, crt, key } };
      return { talosConfig: JSON.stringify({ context, contexts }) };
    }),
};

// Long enough for the simulated components to restart with their first configuration.
const settleMs = 5_000;

export const cluster = {
  getHealthOutput: (
    args: Access & { endpoints: Texts; controlPlaneNodes: Texts },
  ): pulumi.Output<{ endpoints: string[] }> =>
    pulumi.output(args.endpoints).apply(async (endpoints) => {
      await new Promise((resolve) => setTimeout(resolve, settleMs));
      return { endpoints };
    }),
};
