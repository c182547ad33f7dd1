import type { CallOptions, Client, Metadata } from "@grpc/grpc-js";
import type { InstallResult } from "../../ports/installer";
import { installProgress } from "./messages";
import { codeOf, detailsOf, grpcCode, toPortError } from "./port-error";
import { decode, encode, type Message } from "./wire-format";

const path = "/machine.LifecycleService/Upgrade";
/** The driver CRI with the namespace NS_SYSTEM, into which `talosctl image pull --namespace system` pulls. */
const systemContainerd = [1, 1];
/** The driver CONTAINERD with the same namespace, which talosctl calls `inmem`. */
const inMemoryContainerd = [0, 1];
const maxOutputLength = 65_536;

type Progress = Message<typeof installProgress>;

/** Calls `LifecycleService.Upgrade`. Never rejects, so that no failover repeats the request. */
export function runInstaller(
  client: Client,
  {
    image,
    isInMemory = false,
  }: { readonly image: string; readonly isInMemory?: boolean | undefined },
  metadata: Metadata,
  options: CallOptions,
): Promise<InstallResult> {
  const containerd = isInMemory ? inMemoryContainerd : systemContainerd;
  const read = (bytes: Buffer): Progress => decode(installProgress, bytes);
  return new Promise((resolve) => {
    let output = "";
    client
      .makeServerStreamRequest(path, encode, read, [containerd, [image]], metadata, options)
      .on("data", ({ progress }: Progress) => {
        if (progress === undefined) return;
        output = (output + progress.output).slice(-maxOutputLength);
        const { exitCode } = progress;
        if (exitCode !== undefined) resolve({ kind: "exited", exitCode, output });
      })
      .on("error", (error) => {
        resolve(classifyFailure(error));
      })
      .on("end", () => {
        resolve({ kind: "disconnected", reason: "the response has no exit code" });
      });
  });
}

const refusalCodes: readonly (number | undefined)[] = [
  grpcCode.invalidArgument,
  grpcCode.permissionDenied,
  grpcCode.failedPrecondition,
  grpcCode.unimplemented,
  grpcCode.unauthenticated,
];

/** The internal errors that precede the installer's start (v1.13.0 internal/app/lifecycle). */
const setupFailure = /system disk|not found in containerd store|failed to (?:create|start) /;

/** Any failure that is not known to precede the installer's start leaves the outcome open. */
export function classifyFailure(error: unknown): InstallResult {
  const code = codeOf(error);
  const details = detailsOf(error);
  if (code === grpcCode.failedPrecondition && details.includes("in progress"))
    return { kind: "busy" };
  const reason = toPortError(error, "Upgrade").message;
  if (refusalCodes.includes(code)) return { kind: "refused", reason };
  if (code === grpcCode.internal && setupFailure.test(details)) return { kind: "refused", reason };
  return { kind: "disconnected", reason };
}
