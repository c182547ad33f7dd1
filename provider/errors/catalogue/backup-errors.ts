import type { ErrorEntry } from "../error-entry";

const setDirectory = "pulumi config set --path backup.directory <directory>";

export const backupErrors = {
  BACKUP_FOLDER_UNWRITABLE: {
    title: "Cannot write to the backup folder.",
    why: ({ directory = "", reason = "it cannot be opened" }) => `${directory}: ${reason}.`,
    next: ({ directory = "the folder", cause }) =>
      `${cause === "ENODEV" ? "Mount it" : `Make ${directory} writable for the user that runs Pulumi`}, or set backup.directory to another folder (${setDirectory}), then run pulumi up again.`,
    blame: "operator",
  },
  DISK_FULL: {
    title: "The disk of the backup folder is full.",
    why: ({ directory = "", reason = "talosctl could not write the etcd snapshot" }) =>
      `The backup does not fit into ${directory}: ${reason}.`,
    next: ({ directory = "the folder" }) =>
      `Free some space (check with: df -h ${directory}), or set backup.directory to a folder on another disk (${setDirectory}), then run pulumi up again.`,
    blame: "operator",
  },
  BACKUP_FAILED: {
    title: "Could not take an etcd snapshot.",
    why: ({ reason = "no member gave one" }) => `${reason}.`,
    next: () =>
      "Check etcd with: talosctl etcd status -n <control-plane node>, and talosctl service etcd -n <control-plane node>. Repair it, then run pulumi up again.",
    blame: "cluster",
  },
  BACKUP_STORE_UNUSABLE: {
    title: "Cannot use a backup store.",
    why: ({ store = "a store", reason = "it cannot be opened" }) => `${store}: ${reason}.`,
    next: () => "Fix the cause, or choose another backup store, then run pulumi up again.",
    blame: "operator",
  },
  ETCD_PROGRAMS_MISSING: {
    title: "etcd or etcdutl is missing on this machine.",
    why: ({ missing = "etcd and etcdutl", looked = "PATH", seen = "nothing" }) =>
      `backup.proof: restore needs ${missing}. Searched: ${looked}. Found: ${seen}.`,
    next: () =>
      "Install etcd and etcdutl from https://github.com/etcd-io/etcd/releases, or set PULUMI_TALOS_UPGRADE_ETCD and PULUMI_TALOS_UPGRADE_ETCDUTL to their paths, then run pulumi up again. backup.proof: read needs neither: pulumi config set --path backup.proof read",
    blame: "operator",
  },
  BACKUP_UNPROVEN: {
    title: "The etcd snapshot was taken, but it is not proven to be good.",
    why: ({ path = "the file", problem = "it cannot be read" }) => `${path}: ${problem}.`,
    next: ({ path = "the file" }) =>
      `${howToLookAt(String(path))} Check the disk and the network, then run pulumi up again: it takes a new snapshot. To continue without proof, add "unproven-backup" to allow.`,
    blame: "cluster",
  },
  BACKUP_NOT_SEALED: {
    title: "Cannot encrypt the backup.",
    why: ({ reason = "its recipients cannot be read" }) => `${reason}.`,
    next: () =>
      "Correct backup.encryption: recipients lists age1… keys as age-keygen prints them; passphrasePath names a file on this machine with the passphrase in its first line. Then run pulumi up again.",
    blame: "operator",
  },
  BACKUP_NOT_KEPT: {
    title: "Too few stores have the backup.",
    why: ({ kept = "0", required = "1", reasons = "no store took it" }) =>
      `${kept} of ${required} required stores have it. ${reasons}.`,
    next: ({ path = "the backup folder" }) =>
      `Nothing was changed, and the backup stays at ${path}. Correct backup.stores, or lower backup.storesRequired (pulumi config set --path backup.storesRequired <count>), then run pulumi up again.`,
    blame: "operator",
  },
} as const satisfies Record<string, ErrorEntry>;

function howToLookAt(path: string): string {
  const clear = path.replace(/\.age$/, "");
  const look = `Check the file with: etcdutl snapshot status ${clear}.`;
  return clear === path
    ? look
    : `Decrypt the file with: age --decrypt --identity <key file> --output ${clear} ${path} (without --identity if it has a passphrase). ${look}`;
}
