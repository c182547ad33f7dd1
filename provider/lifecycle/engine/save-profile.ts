import type { ProfileVersions } from "../../model/plan";
import type { Request } from "../../model/request";
import type { Reporter } from "../../ports";
import { writeProfileVersions } from "../connect/profile-file";
import type { Dependencies } from "../connect/dependencies";

/** Writes the versions, and commits them if that is requested. A failed commit is only a warning: the profile is already written. */
export async function saveProfile(
  { path, versions }: { readonly path: string; readonly versions: Partial<ProfileVersions> },
  { request, progress }: { readonly request: Request; readonly progress: Reporter },
  dependencies: Dependencies,
): Promise<void> {
  const { talosVersion, kubernetesVersion } = versions;
  const written = await writeProfileVersions(path, versions, dependencies);
  if (!request.profileCommit || dependencies.commitFile === undefined) return;
  const message = [
    ...(talosVersion === undefined ? [] : [`Talos ${talosVersion}`]),
    ...(kubernetesVersion === undefined ? [] : [`Kubernetes ${kubernetesVersion}`]),
  ].join(", ");
  const problem = await dependencies.commitFile(written, message);
  if (problem === undefined) return;
  progress.warn(`The profile ${path} has the new versions, but is not committed: ${problem}.`);
}
