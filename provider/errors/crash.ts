import { redact } from "./redact";
import { hasCode } from "./upgrade-error";

const maxFrames = 12;
const maxDepth = 8;

/** The version and the stack trace, if a crash is among the causes of the error. */
export function describeCrash(error: unknown, version: string): string | undefined {
  const crash = findCrash(error);
  return crash && describeException(crash, version);
}

/** What a bug report needs of an exception that nothing has expected. */
export function describeException(exception: Error, version: string): string {
  const frames = framesOf(exception).map((frame) => `  ${frame}`);
  return [
    `For a bug report ("If the tool is wrong" in docs/troubleshooting.md): pulumi-talos-upgrade ${version}, ${exception.name}`,
    ...frames,
  ].join("\n");
}

/** The redacted stack trace, if a crash is among the causes of the error. */
export function traceOf(error: unknown): string[] | undefined {
  const crash = findCrash(error);
  return crash && framesOf(crash);
}

/** A crash may be wrapped, as in the error of a rollback or of parallel workers. */
function findCrash(error: unknown, depth = 0): Error | undefined {
  if (!(error instanceof Error) || depth > maxDepth) return undefined;
  if (hasCode(error, "RUN_BROKE", "COMMAND_BROKE"))
    return error.cause instanceof Error ? error.cause : error;
  const isBug = [TypeError, RangeError, ReferenceError].some((type) => error.cause instanceof type);
  if (hasCode(error, "ROLLBACK_UNFINISHED") && isBug) return error.cause as Error;
  const causes: readonly unknown[] = error instanceof AggregateError ? error.errors : [error.cause];
  return causes.map((cause) => findCrash(cause, depth + 1)).find((crash) => crash !== undefined);
}

/** Omits the message, which may quote a response, and the directories, which may name the user. */
function framesOf({ stack = "", message }: Error): string[] {
  return stack
    .replace(message, "")
    .split("\n")
    .filter((line) => /^\s+at /.test(line))
    .slice(0, maxFrames)
    .map((line) => redact(line.trim().replace(/(?<=[ (])(?:file:\/\/)?\/.*\//, "")));
}
