import type { InputContext } from "../../../../provider/inputs/backup-directory";
import { userDirectoriesIn } from "../../../support/user-directories";

/** A Pulumi program in a persistent directory, outside CI. */
export const inputContext: InputContext = {
  environment: {},
  programDirectory: "/srv/program",
  userDirectories: userDirectoriesIn("/home/operator"),
  temporaryDirectories: ["/tmp", "/var/tmp"],
};

/** The minimal inputs for the upgrade type `both`. */
export const minimalInputs = {
  talosVersion: "1.13.0",
  kubernetesVersion: "1.35.1",
  talosconfigPath: "talosconfig",
} as const;
