import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { parseRequest } from "../../../provider/inputs/parse-request";
import { schematicIn } from "../../../provider/model/images";
import type { Request } from "../../../provider/model/request";
import type { ClusterCopy } from "./schema";

/**
 * The request of a simulated upgrade. The simulator has the public image factory only, so a private factory or
 * installer is replaced by it.
 *
 * @throws UpgradeError STACK_FILE_UNUSABLE for invalid arguments.
 */
export function requestOf({ arguments: given }: ClusterCopy): Request {
  const parsed = parseRequest(
    { ...given, talosconfig: "none", backup: { directory: "/rehearsal" } },
    { environment: {}, programDirectory: "/", temporaryDirectories: [] },
  );
  if (parsed.kind === "request") {
    const { request } = parsed;
    const schematicId = request.schematicId ?? schematicIn(request.installerImage ?? "");
    return { ...request, schematicId, factory: undefined, installerImage: undefined };
  }
  const errors = parsed.kind === "mistakes" ? parsed.mistakes : [];
  const problem = errors
    .map(({ property, reason }) => `arguments.${property} ${reason}`)
    .join("; ");
  throw new UpgradeError("STACK_FILE_UNUSABLE", { values: { path: "the saved cluster", problem } });
}
