import { fieldsOf } from "../../../provider/model/fields";
import { render } from "../../../provider/errors/render";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { inMemoryContext } from "../../../provider/inputs/backup-directory";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { schematicIn } from "../../../provider/model/images";
import { type Request, hazards } from "../../../provider/model/request";
import { listOf, textIn } from "../../../provider/model/fields";
import { parseVersion, type Version } from "../../../provider/model/version";
import { forOneCommand } from "../../../provider/model/allow";

interface Saved {
  readonly arguments: Readonly<Record<string, unknown>>;
}

function parseArguments({ arguments: given }: Saved): ReturnType<typeof parseRequest> {
  // In a saved cluster these are off unless the file has them, whatever the defaults of a stack are.
  const drain = { surge: false, kubelets: "never", ...fieldsOf(given["drain"]) };
  const saved = { rollbackOnFailure: false, ...given, drain };
  return parseRequest(
    { ...saved, talosconfig: "none", backup: { directory: "/rehearsal" } },
    inMemoryContext,
  );
}

/** The Talos versions that the arguments request, including those of overrides. */
export function requestedVersions({ arguments: given }: Saved): readonly Version[] {
  return [given, ...listOf(given["overrides"])].flatMap(
    ({ talosVersion }) => parseVersion(textIn(talosVersion) ?? "") ?? [],
  );
}

/** The first invalid argument, as a clause that starts with its path. */
export function invalidArgument(saved: Saved): string | undefined {
  const parsed = parseArguments(saved);
  if (parsed.kind === "request") return undefined;
  const [first] = parsed.kind === "invalid" ? parsed.validationErrors : [];
  return first
    ? `arguments.${first.property}: ${render(first.reason)}`
    : "arguments: has unknown values";
}

/**
 * The request of a simulated upgrade. The simulator has the public image factory only, so a private factory or
 * installer is replaced by it.
 *
 * @throws UpgradeError STACK_FILE_UNUSABLE for invalid arguments.
 */
export function requestOf(saved: Saved): Request {
  const parsed = parseArguments(saved);
  if (parsed.kind === "request") {
    // Saved clusters have the hazards of flags, and of earlier releases, without a version.
    const request = forOneCommand(parsed.request, hazards);
    const schematicId = request.schematicId ?? schematicIn(request.installerImage ?? "");
    return { ...request, schematicId, factory: undefined, installerImage: undefined };
  }
  const problem = invalidArgument(saved) ?? "";
  throw new UpgradeError("STACK_FILE_UNUSABLE", { values: { path: "the saved cluster", problem } });
}
