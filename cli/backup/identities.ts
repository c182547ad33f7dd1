import { messageOf } from "../../provider/errors/message-of";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { resolvePath } from "../../provider/model/home-directory";
import type { Files } from "../../provider/ports";
import type { Flag, ParsedArguments } from "../command-line/command";

export const identityFlag: Flag = {
  kind: "text",
  value: "file",
  description:
    "age identity file, secrets.yaml or control-plane machine configuration; default: your key file, then the cluster's nodes",
};

/** Secrets are passed as files, because other users of the machine can see the command line. */
export const identityFlags: Readonly<Record<string, Flag>> = {
  identity: identityFlag,
  "passphrase-file": {
    kind: "text",
    value: "file",
    description: "file whose first line is the passphrase, for a passphrase-encrypted backup",
  },
};

/** The content of the files of `--identity` and `--passphrase-file`. Secret. */
export interface GivenKeys {
  readonly identity: string | undefined;
  readonly passphrase: string | undefined;
}

/** BACKUP_UNREADABLE omits the path, which may be the secret itself. */
export async function readGivenKeys(
  { texts }: ParsedArguments,
  { directory, files }: { readonly directory: string; readonly files: Pick<Files, "readText"> },
): Promise<GivenKeys> {
  const read = async (flag: string): Promise<string | undefined> => {
    const given = texts.get(flag);
    if (given === undefined) return undefined;
    const path = resolvePath(directory, given);
    const text = await files.readText(path).catch((error: unknown) => {
      throw unreadableFlag(flag, messageOf(error).replaceAll(path, "it"), error);
    });
    if (text === undefined) throw unreadableFlag(flag, "it does not exist");
    return text;
  };
  const identity = await read("identity");
  return { identity, passphrase: (await read("passphrase-file"))?.split(/\r?\n/, 1)[0] };
}

function unreadableFlag(flag: string, reason: string, cause?: unknown): UpgradeError {
  const values = { place: `the file of --${flag}`, reason };
  return new UpgradeError("BACKUP_UNREADABLE", { values, cause });
}
