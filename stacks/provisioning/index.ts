import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import * as pulumi from "@pulumi/pulumi";
import { parse } from "yaml";
import { MachineConfiguration } from "./machine-configuration";

interface Profile {
  readonly talos: { readonly version: string; readonly kubernetes_version: string };
}

interface MachineSetting {
  readonly name: string;
  readonly address: string;
  readonly role: "controlplane" | "worker";
  /** Installer image without tag. */
  readonly installer: string;
}

/** No shell expands `~` in a stack's configuration. */
function readFile(path: string): string {
  return readFileSync(path.replace(/^~(?=\/)/, homedir()), "utf8");
}

const config = new pulumi.Config();
// The profile is the single source of the versions: this stack reads them, and the upgrade writes them.
const profile = parse(readFile(config.require("profile"))) as Profile;
const talosconfigPath = config.require("talosconfigPath");

export const talosVersion = profile.talos.version.replace(/^v/, "");
export const kubernetesVersion = profile.talos.kubernetes_version.replace(/^v/, "");
export const talosconfig = pulumi.secret(readFile(talosconfigPath));
export const kubeconfig = pulumi.secret(readFile(config.require("kubeconfigPath")));

for (const { name, address, role, installer } of config.requireObject<MachineSetting[]>(
  "machines",
)) {
  new MachineConfiguration(name, {
    node: address,
    role,
    talosconfigPath,
    talosctl: config.require("talosctl"),
    kubernetesVersion,
    installerImage: `${installer}:v${talosVersion}`,
  });
}
