import { UpgradeError } from "../../errors/upgrade-error";
import { parseMatrixAdditions } from "../../inputs/support-matrix-file";
import type { SupportMatrix } from "../../model/releases";
import type { Files } from "../../ports";
import { builtInMatrix, extendMatrix } from "../../releases/matrix";

/** The bundled release data with the user's `supportMatrix` file, if there is one. Throws SUPPORT_MATRIX_UNUSABLE. */
export async function readMatrix(
  path: string | undefined,
  files: Pick<Files, "readText">,
): Promise<SupportMatrix> {
  if (path === undefined) return builtInMatrix;
  const text = await files.readText(path).catch((error: unknown) => {
    throw unusable(path, error instanceof Error ? error.message : String(error), error);
  });
  if (text === undefined) throw unusable(path, "there is no such file");
  const additions = parseMatrixAdditions(text, path);
  if (!Array.isArray(additions)) return extendMatrix(builtInMatrix, additions);
  // The error names the file once.
  throw unusable(path, additions.map(({ reason }) => reason.replace(`${path}: `, "")).join("; "));
}

function unusable(path: string, problem: string, cause?: unknown): UpgradeError {
  return new UpgradeError("SUPPORT_MATRIX_UNUSABLE", { values: { path, problem }, cause });
}
