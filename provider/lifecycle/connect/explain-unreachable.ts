import { join } from "node:path";
import { safeName } from "../../backup/file-names";
import { UpgradeError } from "../../errors/upgrade-error";
import { type Clock, type Files, PortError, type TalosApi } from "../../ports";

interface Means {
  readonly talos: Pick<TalosApi, "members" | "etcdStatus">;
  readonly clock: Pick<Clock, "sleep">;
  readonly files: Pick<Files, "list">;
}

interface BackupPlace {
  readonly directory: string;
  readonly clusterName: string;
}

/** Longest search for a cause, in milliseconds: the user has waited already. */
const longestMs = 3_000;

/**
 * Why a cluster did not answer, where Talos still tells that etcd has no leader: ETCD_WITHOUT_LEADER, with the
 * newest backup. Undefined for all else.
 */
export async function explainSilence(
  error: unknown,
  { talos, clock, files }: Means,
  place: BackupPlace,
): Promise<UpgradeError | undefined> {
  if (!(error instanceof UpgradeError) || error.code !== "CLUSTER_UNREACHABLE") return undefined;
  const states = await Promise.race([
    statesWithoutLeader(talos).catch(() => undefined),
    clock.sleep(longestMs).then(() => undefined),
  ]);
  if (states === undefined) return undefined;
  const backup = await newestSnapshot(files, place).catch(() => undefined);
  const values = { states: states.join("; "), ...(backup === undefined ? {} : { backup }) };
  return new UpgradeError("ETCD_WITHOUT_LEADER", { values, cause: error });
}

/** Of each control-plane node; undefined as soon as one member has a leader, or may not be asked. */
async function statesWithoutLeader(talos: Means["talos"]): Promise<string[] | undefined> {
  const members = (await talos.members()).filter(({ role }) => role === "controlplane");
  const states = await Promise.all(
    members.map(async ({ name, addresses: [address = name] }) => {
      try {
        const { leaderId } = await talos.etcdStatus(address);
        return /^0*$/.test(leaderId) ? `the etcd member on ${name} knows no leader` : undefined;
      } catch (error) {
        const isAway = error instanceof PortError && error.kind !== "not-permitted";
        return isAway ? `the one on ${name} does not answer` : undefined;
      }
    }),
  );
  const known = states.filter((state) => state !== undefined);
  return known.length === 0 || known.length < states.length ? undefined : known.sort();
}

/** Of this cluster, by its name and time. */
async function newestSnapshot(
  files: Means["files"],
  { directory, clusterName }: BackupPlace,
): Promise<string | undefined> {
  const ours = (await files.list(directory)).filter(
    ({ name }) =>
      name.startsWith(`${safeName(clusterName)}-`) &&
      /-\d+-\d{8}T\d{6}Z\.snapshot(?:\.age)?$/.test(name),
  );
  const [newest] = ours.toSorted((left, right) => right.modified - left.modified);
  return newest && join(directory, newest.name);
}
