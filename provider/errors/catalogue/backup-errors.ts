import { clusterCommand, shellCommand } from "../shell-commands";
import { addToAllow, cliCommand, configSetCommand, placeholder, pulumiUp } from "../commands";
import { msg } from "../message";
import { optional } from "../error-entry";

const setDirectory = configSetCommand("backup.directory", placeholder("directory"));

export const backupErrors = {
  BACKUP_FOLDER_UNWRITABLE: {
    title: "Cannot write to the backup directory.",
    why: ({ directory = "", reason = "" }) => `${directory}: ${reason}.`,
    next: ({ directory = "the directory", cause = optional() }) =>
      msg`${cause === "ENODEV" ? "Mount it" : `Make ${directory} writable for the user that runs Pulumi`}, or set backup.directory to another directory: ${setDirectory}. Then run ${pulumiUp}.`,
  },
  DISK_FULL: {
    title: "The disk of the backup directory is full.",
    why: ({ directory = "", reason = "" }) =>
      `The backup does not fit into ${directory}: ${reason}.`,
    next: ({ directory = "the directory" }) =>
      msg`Check the disk with: ${shellCommand`df -h ${directory}`}. Free some space, or set backup.directory to a directory on another disk: ${setDirectory}. Then run ${pulumiUp}.`,
  },
  BACKUP_FAILED: {
    title: "Could not take an etcd snapshot.",
    why: ({ reason = "" }) => `${reason}.`,
    next: () =>
      msg`Check etcd with: ${clusterCommand`talosctl etcd status -n <control-plane node>`}. Also see: ${clusterCommand`talosctl service etcd -n <control-plane node>`}. Repair it, then run ${pulumiUp}.`,
  },
  BACKUP_STORE_UNUSABLE: {
    title: "Cannot use a backup store.",
    why: ({ store = "", reason = "" }) => `${store}: ${reason}.`,
    next: () => msg`Fix the cause, or choose another backup store, then run ${pulumiUp}.`,
  },
  ETCD_PROGRAMS_MISSING: {
    title: "etcd or etcdutl is missing on this machine.",
    why: ({ missing = "", looked = "", seen = "" }) =>
      `backup.proof: restore needs ${missing}. Searched: ${looked}. Found: ${seen}.`,
    next: () =>
      msg`Install etcd and etcdutl from https://github.com/etcd-io/etcd/releases, or set PULUMI_TALOS_UPGRADE_ETCD and PULUMI_TALOS_UPGRADE_ETCDUTL to their paths, then run ${pulumiUp}. The setting backup.proof: read needs neither, but no longer tests a restore: ${configSetCommand("backup.proof", "read")}`,
  },
  BACKUP_UNPROVEN: {
    title: "The etcd snapshot was taken, but could not be verified.",
    why: ({ path = "", problem = "" }) => `${path}: ${problem}.`,
    next: ({ path = "the file" }) =>
      msg`Check the file with: ${cliCommand("verify-backup", { words: [path] })}. Check the disk and the network, then run the update again, which takes a new snapshot: ${pulumiUp}. If you have another backup, you can ${addToAllow("unproven-backup")}.`,
  },
  BACKUP_NOT_SEALED: {
    title: "Cannot encrypt the backup.",
    why: ({ reason = "" }) => `${reason}.`,
    next: ({ cause = optional() }) =>
      cause === "no-key"
        ? "Create a key with age-keygen, and keep a copy of it. Set its public key in backup.encryption.recipients, in the stack or in the file of --config. For an EtcdBackupSchedule, set recipients."
        : msg`Fix the cause, or set backup.encryption: recipients lists age1… keys as age-keygen prints them; passphrasePath names a file on this machine with the passphrase in its first line. Then run ${pulumiUp}.`,
  },
  BACKUP_NOT_KEPT: {
    title: "The backup was saved to too few stores.",
    why: ({ kept = 0, required = 0, reasons = "" }) =>
      `${kept} of ${required} required stores have it. ${reasons}.`,
    next: ({ path = "the backup directory" }) =>
      msg`Nothing was changed, and the backup stays at ${path}. Correct backup.stores, or accept fewer copies of every backup with backup.storesRequired: ${configSetCommand("backup.storesRequired", placeholder("count"))}. Then run ${pulumiUp}.`,
  },
};
