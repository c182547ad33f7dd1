import { shellCommand } from "../shell-commands";
import { cliCommand } from "../commands";
import { msg } from "../message";
import { optional } from "../error-entry";

/** Pulumi's own error, which the cause quotes, names the provider. */
const provideCredentials =
  "give it the credentials of the stack's secrets provider (a passphrase, or access to Vault or a cloud's KMS)";

/** Errors of the `pulumi-talos-upgrade` CLI. */
export const commandLineErrors = {
  COMMAND_LINE_WRONG: {
    title: "Invalid command line.",
    why: ({ list = msg`` }) => msg`\n${list}\n`,
    next: ({ help = shellCommand`npx --no-install pulumi-talos-upgrade --help` }) =>
      msg`Correct it. For help, run: ${help}`,
  },
  STACK_FILE_UNUSABLE: {
    title: "The stack's configuration file cannot be used.",
    why: ({ path = "", problem = "" }) => `${path}: ${problem}.`,
    next: ({ cause = optional(), versions = optional() }) => {
      if (cause === "write")
        return `Set ${versions} where the stack gets its versions, in an editor or with pulumi config set.`;
      if (cause === "change")
        return `Log in to Pulumi, ${provideCredentials}, and run the command again.`;
      if (cause === "cluster-stack")
        return "Check that pulumi stack output --show-secrets works for that stack without prompts and has the talosconfig, or name its output in clusterStackOutputs.talosconfig. Or pass --talosconfig <file>.";
      if (cause === "all-stacks")
        return "Run the command in a Pulumi project, where pulumi stack ls works without prompts (pulumi login).";
      if (cause === "content") return "Correct the file, or pass the settings as flags.";
      if (cause === "")
        return "Pass the Pulumi.<stack>.yaml of a project with --stack-file, or pass the settings as flags.";
      return `Make pulumi config work without prompts: log in, and ${provideCredentials}. Or choose another stack with --stack. To run without pulumi, pass --stack-file, or --talosconfig and the other settings as flags.`;
    },
  },
  COMMAND_FILE_UNUSABLE: {
    title: "The command cannot use a file.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({ cause = optional() }) =>
      cause === "EFBIG"
        ? "Check that the path is correct. docs/command-line.md lists the size limits."
        : "Check the path, its permissions and the free disk space.",
  },
  BACKUP_UNREADABLE: {
    title: "The backup cannot be read.",
    why: ({ place = "", reason = "" }) => `${place}: ${reason}.`,
    next: () =>
      "Check that it exists and that you have permission to read it. If a key is not available, fix that, or pass --identity with your copy of the key file, the cluster's secrets.yaml or a control-plane machine configuration. After a rotation of etcd's CA, an earlier backup needs the secrets from before it. You can also pass --stack or --talosconfig of its cluster, or --passphrase-file. A bucket may need --endpoint, --region or --path-style.",
  },
  BACKUP_UNTRIED: {
    title: "Could not test the backup.",
    why: ({ place = "", reason = "" }) => `${place}: ${reason}.`,
    next: () =>
      "The backup may still be valid. Check that this machine has disk space for the restored database and is not overloaded, then run the command again. --level read skips the test restore.",
  },
  TALOSCONFIG_FOREIGN: {
    title: "The talosconfig belongs to another cluster.",
    why: ({ context = "", found = "", expected = "" }) =>
      `The certificate authority of its context ${context} has the SHA-256 fingerprint ${found}, not ${expected}.`,
    next: () =>
      "Use the talosconfig of the intended cluster. If its certificate authority was rotated, generate the recovery script again.",
  },
  BACKUP_FOREIGN: {
    title: "The backup belongs to another cluster.",
    why: ({ place = "", reason = "" }) => `${place}: ${reason}.`,
    next: () =>
      msg`Nothing was changed. Find a backup of this cluster with ${cliCommand("list-backups")}. Or pass the other cluster's talosconfig. If the backup does belong to this cluster and the CA has been rotated since, add --other-cluster.`,
  },
  BACKUP_BAD: {
    title: "The backup failed verification.",
    why: ({ place = "", problems = "" }) => `${place}: ${problems}.`,
    next: () =>
      msg`Do not rely on it. Take another one with ${cliCommand("backup")}. List the others with ${cliCommand("list-backups")}.`,
  },
  COMMAND_BROKE: {
    title: "The command crashed.",
    why: ({ reason = "" }) => reason,
    next: () => "Try again. If it crashes again, report it: it is a bug in pulumi-talos-upgrade.",
  },
};
