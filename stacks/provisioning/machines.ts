// For a program that also creates its machines, here on Hetzner Cloud. To use it, install @pulumi/hcloud and add
// `import "./machines"` to the main file. Other providers have other names for `image` and `userData`.
//
// Pulumi replaces a machine when its boot image or its user data changes. It does so for all machines at once, which
// destroys the cluster. Upgrades happen in place, so neither has to change.
import * as hcloud from "@pulumi/hcloud";
import * as pulumi from "@pulumi/pulumi";
import { generate, machines, versions } from "./cluster";

const config = new pulumi.Config();

export const servers = machines.map(
  (machine) =>
    new hcloud.Server(
      machine.name,
      {
        serverType: "cpx32",
        networks: [{ networkId: config.requireNumber("networkId"), ip: machine.address }],
        // A setting of its own: never derived from talosVersion, and never a lookup of the newest image.
        image: config.require("bootImage"),
        // Never generated from `running`. A new machine joins with these versions, so add none while they differ from
        // the cluster's.
        userData: generate(machine, versions),
      },
      // `protect` also refuses a replacement for any other reason.
      { ignoreChanges: ["image", "userData"], protect: true },
    ),
);
