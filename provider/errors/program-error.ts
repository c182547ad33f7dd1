import { RunError } from "@pulumi/pulumi";
import { redact } from "./redact";

/**
 * An error in the user's Pulumi program. Pulumi prints only its message. It has no stack frames, because formatting
 * one in `node_modules/@pulumi` exhausts memory for a minute on many Node.js versions (nodejs/node#64011).
 */
export function programError(message: string): RunError {
  const error = new RunError(redact(message));
  error.stack = String(error);
  return error;
}
