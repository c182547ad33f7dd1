import { execFile } from "node:child_process";

/** How talosctl and kubectl reach the cluster. The acceptance test asks only these two programs, never our own code. */
export interface Access {
  readonly talosctl: string;
  readonly kubectl: string;
  /** Paths. */
  readonly talosconfig: string;
  readonly kubeconfig: string;
}

export interface Answer {
  /** Whether it exited with 0. */
  readonly isGood: boolean;
  /** Whether it was stopped at its time limit. */
  readonly isLate: boolean;
  readonly text: string;
  readonly complaint: string;
}

export interface Asking {
  readonly seconds?: number;
  readonly input?: string;
}

export function askTalos(
  { talosctl, talosconfig }: Pick<Access, "talosctl" | "talosconfig">,
  command: readonly string[],
  asking?: Asking,
): Promise<Answer> {
  return ask(talosctl, ["--talosconfig", talosconfig, ...command], asking);
}

/** The endpoints of the talosconfig's current context. */
export async function endpointsOf(
  access: Pick<Access, "talosctl" | "talosconfig">,
): Promise<readonly string[]> {
  const { text } = await askTalos(access, ["config", "info", "--output=json"]);
  const { endpoints } = JSON.parse(text || "{}") as {
    readonly endpoints?: readonly string[] | null;
  };
  return endpoints ?? [];
}

export function askKubernetes(
  { kubectl, kubeconfig }: Pick<Access, "kubectl" | "kubeconfig">,
  command: readonly string[],
  asking?: Asking,
): Promise<Answer> {
  return ask(kubectl, ["--kubeconfig", kubeconfig, ...command], asking);
}

/** Runs a program until it ends or its time is up. Never rejects: a missing program is a failed answer too. */
function ask(
  program: string,
  command: readonly string[],
  { seconds = 30, input }: Asking = {},
): Promise<Answer> {
  return new Promise((resolve) => {
    const options = {
      timeout: seconds * 1_000,
      killSignal: "SIGKILL",
      maxBuffer: 2 ** 29,
    } as const;
    const child = execFile(program, command, options, (error, text, stderr) => {
      const isLate = error?.killed === true;
      const silence = isLate ? `no answer within ${seconds} s` : (error?.message ?? "");
      resolve({ isGood: error === null, isLate, text, complaint: stderr.trim() || silence });
    });
    // A program that ends before it has read its input reports the reason itself.
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(input);
  });
}
