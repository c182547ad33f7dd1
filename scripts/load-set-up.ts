import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { projectRoot } from "./project-root";
import type { Progress } from "./environment";

/** The modules of the set-up. They are plain JavaScript, because they run before anything is compiled. */
interface Modules {
  readonly "run-set-up": {
    installDependencies(options: {
      root: string;
      progress: Progress;
      environment?: NodeJS.ProcessEnv;
    }): Promise<void>;
    createProgress(write: (line: string) => void, heartbeatMs?: number): Progress;
  };
  readonly build: {
    build(options: { root: string; progress: Progress; withTests?: boolean }): Promise<void>;
    sourceStamp(root: string, kind: "build" | "tests"): string;
  };
  readonly "run-command": {
    runCommand(
      command: string,
      argumentList: readonly string[],
      options: {
        directory: string;
        environment?: NodeJS.ProcessEnv;
        onStart?: (pid: number) => void;
      },
    ): Promise<{ code: number | null; output: string }>;
  };
  readonly "with-lock": {
    withLock<Result>(
      directory: string,
      work: (lock: { keepFor(pid: number): void }) => Promise<Result>,
      options?: { onWait?: (holder: string) => void; pollMs?: number },
    ): Promise<Result>;
  };
}

export async function loadSetUp<Name extends keyof Modules>(name: Name): Promise<Modules[Name]> {
  return (await import(pathToFileURL(setUpFile(name)).href)) as Modules[Name];
}

export function setUpFile(name: keyof Modules): string {
  return join(projectRoot(), "scripts", "set-up", `${name}.mjs`);
}
