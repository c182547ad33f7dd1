import { placeholder } from "../errors/commands";
import type { Placeholder } from "../errors/message-parts";
import type { Request } from "../model/request";

/** The flags that `read-backup` needs for an encrypted file of this stack. It finds the default keys by itself. */
export function keyFlags({
  backupStorage: { encryption },
}: Pick<Request, "backupStorage">): readonly (string | Placeholder)[] {
  if (encryption === undefined) return [];
  return encryption.passphrasePath === undefined
    ? ["--identity", placeholder("key file")]
    : ["--passphrase-file", placeholder("file")];
}
