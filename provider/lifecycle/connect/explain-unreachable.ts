import { join } from "node:path";
import { safeName } from "../../backup/file-names";
import { UpgradeError } from "../../errors/upgrade-error";
import { type Clock, type Files, PortError, type TalosApi } from "../../ports";

interface DiagnosisPorts {
  readonly talos: Pick<TalosApi, "members" | "etcdStatus">;
  readonly clock: Pick<Clock, "sleep">;
  readonly files: Pick<Files, "list">;
}

interface BackupLocation {
  readonly directory: string;
  readonly clusterName: string;
}

/** Timeout for the diagnosis. It is short because the user has already waited. */
const timeoutMs = 3_000;

/**
 * Diagnoses an unreachable cluster. Returns ETCD_WITHOUT_LEADER, with the newest backup, if Talos is reachable and
 * reports that etcd has no leader; otherwise undefined.
 */
export async function explainUnreachable(
  error: unknown,
  { talos, clock, files }: DiagnosisPorts,
  location: BackupLocation,
): Promise<UpgradeError | undefined> {
  if (!(error instanceof UpgradeError) || error.code !== "CLUSTER_UNREACHABLE") return undefined;
  const states = await Promise.race([
    statesWithoutLeader(talos).catch(() => undefined),
    clock.sleep(timeoutMs).then(() => undefined),
  ]);
  if (states === undefined) return undefined;
  const backup = await newestSnapshot(files, location).catch(() => undefined);
  const values = { states: states.join("; "), ...(backup === undefined ? {} : { backup }) };
  return new UpgradeError("ETCD_WITHOUT_LEADER", { values, cause: error });
}

/** The etcd state of each control-plane node; undefined if any member has a leader or denies the request. */
async function statesWithoutLeader(talos: DiagnosisPorts["talos"]): Promise<string[] | undefined> {
  const members = (await talos.members()).filter(({ role }) => role === "controlplane");
  const states = await Promise.all(
    members.map(async ({ name, addresses: [address = name] }) => {
      try {
        const { leaderId } = await talos.etcdStatus(address);
        return /^0*$/.test(leaderId) ? `the etcd member on ${name} has no leader` : undefined;
      } catch (error) {
        const isDown = error instanceof PortError && error.kind !== "not-permitted";
        return isDown ? `the one on ${name} is unreachable` : undefined;
      }
    }),
  );
  const known = states.filter((state) => state !== undefined);
  return known.length === 0 || known.length < states.length ? undefined : known.sort();
}

/** The newest snapshot of this cluster, by file name and modification time. */
async function newestSnapshot(
  files: DiagnosisPorts["files"],
  { directory, clusterName }: BackupLocation,
): Promise<string | undefined> {
  const ours = (await files.list(directory)).filter(
    ({ name }) =>
      name.startsWith(`${safeName(clusterName)}-`) &&
      /-\d+-\d{8}T\d{6}Z\.snapshot(?:\.age)?$/.test(name),
  );
  const [newest] = ours.toSorted((left, right) => right.modified - left.modified);
  return newest && join(directory, newest.name);
}
