import type { Clock, CommandResult, Ports, PullOptions } from "../../../ports";
import { isImageNotFound } from "../../../workloads/failing-pods";

/** From 1.14, Talos makes a single attempt (v1.14.0-rc.1 internal/pkg/containers/image/pull.go). */
export const pullRetryDelaysMs: readonly number[] = [2_000, 5_000, 15_000, 30_000, 60_000, 120_000];

/**
 * These first retries are made whatever the error. Behind a mirror that lacks the image, containerd reports the mirror's
 * response instead of the registry's network error (v2.3.3 core/remotes/docker/resolver.go).
 */
export const unconditionalRetries = 3;

/** containerd's errors for a registry's 401 and 403, and Talos' for a talosconfig without the role. */
const refusedLogin =
  /\b40[13] (?:Unauthorized|Forbidden)|access denied|authorization failed|no basic auth credentials|code = PermissionDenied/i;

/** Whether the error suggests that another attempt would fail too: the image does not exist, or the login is refused. */
export function isPermanentPullFailure({ stdout, stderr }: CommandResult): boolean {
  const output = `${stderr}\n${stdout}`;
  return isImageNotFound(output) || refusedLogin.test(output);
}

/** Pulls an image, and retries a failure with a back-off. All attempts share `options.deadlineMs`. */
export async function pullWithRetries(
  { talosctl, clock }: Pick<Ports, "talosctl" | "clock">,
  { address, image }: { readonly address: string; readonly image: string },
  options: PullOptions,
): Promise<CommandResult> {
  const deadline = clock.now() + options.deadlineMs;
  let result = await talosctl.pullImage(address, image, options);
  for (const [retries, delayMs] of pullRetryDelaysMs.entries()) {
    const mayPass = retries < unconditionalRetries || !isPermanentPullFailure(result);
    if (result.exitCode === 0 || !mayPass || clock.now() + delayMs >= deadline) break;
    if ((await pause(clock, delayMs, options.signal)) === "aborted") break;
    const deadlineMs = deadline - clock.now();
    result = await talosctl.pullImage(address, image, { ...options, deadlineMs });
  }
  return result;
}

const stepMs = 1_000;

export async function pause(
  clock: Clock,
  ms: number,
  signal?: AbortSignal,
): Promise<"over" | "aborted"> {
  for (let left = ms; left > 0 && signal?.aborted !== true; left -= stepMs)
    await clock.sleep(stepMs);
  return signal?.aborted === true ? "aborted" : "over";
}
