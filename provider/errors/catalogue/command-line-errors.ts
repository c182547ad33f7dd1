import type { ErrorEntry } from "../error-entry";

/** The command line `pulumi-talos-upgrade` and the files that it reads. */
export const commandLineErrors = {
  COMMAND_LINE_WRONG: {
    title: "The command line is wrong.",
    why: ({ list = "it cannot be read" }) => `\n${list}\n`,
    next: ({ help = "pulumi-talos-upgrade --help" }) => `Correct it. For help, type: ${help}`,
    blame: "operator",
  },
  STACK_FILE_UNUSABLE: {
    title: "The stack's configuration file cannot be used.",
    why: ({ path = "the file", problem = "it cannot be read" }) => `${path}: ${problem}.`,
    next: ({ cause, versions }) => {
      if (cause === "write")
        return `Set ${String(versions)} where the stack gets its versions, in an editor or with pulumi config set.`;
      if (cause === "content") return "Correct the file, or pass the settings as flags.";
      if (cause === undefined)
        return "Pass the Pulumi.<stack>.yaml of a project with --stack-file, or pass the settings as flags.";
      return "Make pulumi config work without prompts (log in, set PULUMI_CONFIG_PASSPHRASE), or choose another stack with --stack. To run without pulumi, pass --stack-file, or --talosconfig and the other settings as flags.";
    },
    blame: "operator",
  },
  COMMAND_FILE_UNUSABLE: {
    title: "The command cannot use a file.",
    why: ({ reason = "it cannot be read" }) => `${reason}.`,
    next: ({ cause }) =>
      cause === "EFBIG"
        ? "Check that the path names the right file. docs/command-line.md lists the size limits."
        : "Check the path, its permissions and the free disk space.",
    blame: "operator",
  },
  BACKUP_UNREADABLE: {
    title: "The backup cannot be read.",
    why: ({ place = "the file", reason = "it is not there" }) => `${place}: ${reason}.`,
    next: () =>
      "Check that it exists and that you may read it. An encrypted one (.age) needs --identity with an age identity file, or --passphrase-file. A bucket may need --endpoint, --region or --path-style.",
    blame: "operator",
  },
  BACKUP_UNTRIED: {
    title: "Could not test the backup.",
    why: ({ place = "the file", reason = "this machine does not restore it" }) =>
      `${place}: ${reason}.`,
    next: () =>
      "The backup may still be good. Check that this machine has disk space for the restored database and is not busy, then run the command again. --level read restores nothing.",
    blame: "operator",
  },
  BACKUP_FOREIGN: {
    title: "The backup belongs to another cluster.",
    why: ({ place = "the file", reason = "its manifest names another one" }) =>
      `${place}: ${reason}.`,
    next: () =>
      "Nothing was changed. Find a backup of this cluster with npx pulumi-talos-upgrade list-backups, or pass the other cluster's talosconfig. If it does belong to this cluster, whose certificate authority was renewed since, add --other-cluster.",
    blame: "operator",
  },
  BACKUP_BAD: {
    title: "The backup is not good.",
    why: ({ place = "the file", problems = "it cannot be proven" }) => `${place}: ${problems}.`,
    next: () =>
      "Do not rely on it. Take another one with npx pulumi-talos-upgrade backup, and list the others with npx pulumi-talos-upgrade list-backups.",
    blame: "cluster",
  },
  COMMAND_BROKE: {
    title: "The command crashed.",
    why: ({ reason = "it does not tell" }) => `${reason}`,
    next: () => "Try again. If it crashes again, report it: it is a bug in pulumi-talos-upgrade.",
    blame: "us",
  },
} as const satisfies Record<string, ErrorEntry>;
