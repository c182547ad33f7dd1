import * as pulumi from "@pulumi/pulumi";

// A stand-in for the part of `@pulumi/hcloud` that stacks/provisioning uses. It creates nothing.

type Machine = Record<"image" | "userData", string>;

interface ServerArgs extends Record<keyof Machine, pulumi.Input<string>> {
  readonly serverType: string;
  readonly networks: readonly { readonly networkId: number; readonly ip: string }[];
}

const provider: pulumi.dynamic.ResourceProvider<Machine, Machine> = {
  create: async (inputs) => ({ id: (await import("node:crypto")).randomUUID(), outs: inputs }),
  diff: (_id, olds, news) => {
    const replaces = (["image", "userData"] as const).filter((key) => olds[key] !== news[key]);
    return Promise.resolve({ changes: replaces.length > 0, replaces });
  },
};

/** Like the original, it is replaced when its image or its user data changes. Each machine gets a new ID. */
export class Server extends pulumi.dynamic.Resource {
  constructor(name: string, args: ServerArgs, opts: pulumi.CustomResourceOptions) {
    super(provider, name, { ...args }, opts, "cloud", "Server");
  }
}
