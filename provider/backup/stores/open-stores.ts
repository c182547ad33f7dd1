import type { Clock, Files } from "../../ports";
import { quietSdkWarnings, readEnvironment } from "../../adapters/system/environment";
import type { BackupStore, BackupStores } from "../ports";
import type { StoreSetting } from "../../model/backup-settings";
import type { BucketOptions } from "./open-bucket";

interface StorePorts {
  readonly files: Files;
  readonly clock: Clock;
  readonly variables?: BucketOptions["variables"];
}

/** The real stores and cipher. */
export function backupStores({ files, clock }: Omit<StorePorts, "variables">): BackupStores {
  return {
    open: async (setting) => {
      quietSdkWarnings();
      return openStore(setting, { files, clock, variables: readEnvironment().variables });
    },
    openCipher: async () => (await import("../encryption/age.js")).openCipher(),
  };
}

/** Loads only the requested kind of store, without accessing it. Throws BACKUP_STORE_UNUSABLE. */
export async function openStore(setting: StoreSetting, ports: StorePorts): Promise<BackupStore> {
  switch (setting.kind) {
    case "folder":
      return (await import("./directory-store.js")).directoryStore(setting, ports);
    case "s3":
      return (await import("./s3-store.js")).openS3Store(setting, ports);
    case "module": {
      const { openModuleStore } = await import("./module-store.js");
      // Packages are resolved from the program's working directory, like its own dependencies.
      return openModuleStore(setting, { directory: process.cwd() });
    }
  }
}
