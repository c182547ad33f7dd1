import type { Clock, Files } from "../../ports";
import { quietSdkWarnings, readEnvironment } from "../../adapters/system/environment";
import type { BackupStore, BackupStores } from "../ports";
import type { StoreSetting } from "../settings";
import type { BucketOptions } from "./open-bucket";

interface StorePorts {
  readonly files: Files;
  readonly clock: Clock;
  readonly variables?: BucketOptions["variables"];
}

/** The stores and the encryption of this machine. */
export function backupStores({ files, clock }: Omit<StorePorts, "variables">): BackupStores {
  return {
    open: async (setting) => {
      quietSdkWarnings();
      return openStore(setting, { files, clock, variables: readEnvironment().variables });
    },
    openSealing: async () => (await import("../encryption/age.js")).openSealing(),
  };
}

/** Loads only the kind of store that is asked for. Touches nothing yet. Throws BACKUP_STORE_UNUSABLE. */
export async function openStore(setting: StoreSetting, ports: StorePorts): Promise<BackupStore> {
  switch (setting.kind) {
    case "folder":
      return (await import("./folder-store.js")).folderStore(setting, ports);
    case "s3":
      return (await import("./s3-store.js")).openS3Store(setting, ports);
    case "module": {
      const { openModuleStore } = await import("./module-store.js");
      // Packages are looked for from the program's working directory, as its own are.
      return openModuleStore(setting, { directory: process.cwd() });
    }
  }
}
