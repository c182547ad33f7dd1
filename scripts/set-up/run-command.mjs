import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";

const stopSignals = ["SIGINT", "SIGTERM", "SIGHUP"];

/** Runs a command to completion and returns its output. Forwards signals that stop this process. */
export function runCommand(command, argumentList, { directory, environment, onStart }) {
  return new Promise((resolve, reject) => {
    // The handlers are installed before the command starts, so that no signal is missed.
    const release = stopTogether(() => child);
    const child = spawn(command, argumentList, {
      cwd: directory,
      env: environment,
      stdio: ["ignore", "pipe", "pipe"],
    });
    const output = [];
    child.stdout.on("data", (chunk) => output.push(chunk));
    child.stderr.on("data", (chunk) => output.push(chunk));
    child.once("spawn", () => onStart?.(child.pid));
    child.once("error", (error) => {
      release();
      reject(error);
    });
    child.once("close", (code) => {
      release();
      resolve({ code, output: Buffer.concat(output).toString("utf8") });
    });
  });
}

function stopTogether(child) {
  const stop = (signal) => {
    child().kill(signal);
    release();
    process.kill(process.pid, signal);
  };
  const release = () => stopSignals.forEach((signal) => process.removeListener(signal, stop));
  stopSignals.forEach((signal) => process.once(signal, stop));
  return release;
}

const firstShown = 12;
const lastShown = 28;

/** The start and the end of a command's output, one of which has the reason of a failure. */
export function shorten(output) {
  const lines = output.trim().split("\n");
  if (lines.length <= firstShown + lastShown) return lines.join("\n");
  const left = lines.length - firstShown - lastShown;
  return [...lines.slice(0, firstShown), `… ${left} lines …`, ...lines.slice(-lastShown)].join(
    "\n",
  );
}
