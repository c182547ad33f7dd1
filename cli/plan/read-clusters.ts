import { UpgradeError } from "../../provider/errors/upgrade-error";
import { readStackState, type StoredCluster } from "../../provider/gate/stack-state";
import { fieldsOf, isFields, parseJson, textIn } from "../../provider/model/fields";
import { type PulumiOptions, runPulumi } from "./run-pulumi";

/** Marks a secret in the state (pulumi v3.259.0 sdk/go/common/apitype/core.go, SecretV1). */
const signatureKey = "4dabf18193072939515e22adb298388d";

interface StateQuery {
  /** Defaults to the selected stack. */
  readonly stack: string | undefined;
  /** Needs the stack's passphrase or key. */
  readonly showsSecrets?: boolean;
}

/** The clusters in a stack's state. Throws STACK_FILE_UNUSABLE. */
export async function readClusters(
  { stack, showsSecrets = false }: StateQuery,
  options: PulumiOptions,
): Promise<readonly StoredCluster[]> {
  const args = ["stack", "export", "--non-interactive"];
  if (showsSecrets) args.push("--show-secrets");
  if (stack !== undefined) args.push("--stack", stack);
  const { exitCode, stdout, stderr } = await runPulumi(args, options);
  const reason = `pulumi stack export failed: ${stderr.trim() || "it timed out"}`;
  const state = readStackState(
    exitCode === 0 ? { kind: "state", text: stdout } : { kind: "unreadable", reason },
  );
  if (state.kind === "clusters") return state.clusters.map(withPlaintext);
  const path = stack === undefined ? "the selected stack" : `the stack ${stack}`;
  const values = { path, problem: state.reason, cause: "pulumi" };
  throw new UpgradeError("STACK_FILE_UNUSABLE", { values });
}

/** Whether a value of the state is encrypted as a whole. */
export function isCiphertext(value: unknown): boolean {
  return signatureKey in fieldsOf(value);
}

/** Whether any part of it is. */
export function hasCiphertext(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return isCiphertext(value) || Object.values(value).some(hasCiphertext);
}

function withPlaintext(cluster: StoredCluster): StoredCluster {
  const { inputs, outputs, pendingInputs } = cluster;
  return {
    ...cluster,
    inputs: fieldsOf(unwrapSecrets(inputs)),
    outputs: fieldsOf(unwrapSecrets(outputs)),
    ...(pendingInputs && { pendingInputs: fieldsOf(unwrapSecrets(pendingInputs)) }),
  };
}

/** A decrypted secret holds its value as JSON, which may contain further secrets. */
function unwrapSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unwrapSecrets);
  if (!isFields(value)) return value;
  const plaintext = signatureKey in value ? textIn(value["plaintext"]) : undefined;
  if (plaintext !== undefined) return unwrapSecrets(parseJson(plaintext));
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, unwrapSecrets(part)]));
}
