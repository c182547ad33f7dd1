import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

/** A tmux terminal with a shell. */
export interface Terminal {
  /** Types a line on an empty screen, and presses Enter. */
  type(line: string): void;
  /** Presses keys by their tmux names, such as `C-c`. */
  press(...keys: readonly string[]): void;
  /** Waits until the screen matches, and returns it. `onFrame` gets every screen until then. */
  shows(pattern: RegExp, onFrame?: (screen: string) => void): Promise<string>;
  close(): void;
}

export interface TerminalOptions {
  readonly columns: number;
  readonly rows: number;
  /** Directory of the socket, and the shell's working directory. */
  readonly directory: string;
  /** The shell's entire environment. */
  readonly environment: Readonly<Record<string, string>>;
}

const pollIntervalMs = 100;

export function openTerminal(options: TerminalOptions): Terminal {
  const { columns, rows, directory: dir, environment } = options;
  const tmux = (...argv: readonly string[]): string =>
    execFileSync("tmux", ["-S", join(dir, "tmux"), "-f", "/dev/null", ...argv], {
      encoding: "utf8",
      env: { ...environment, TERM: "xterm-256color", LANG: "C.UTF-8" },
    });
  const size = ["-x", String(columns), "-y", String(rows)];
  tmux("new-session", "-d", "-s", "one", ...size, "-c", dir, "bash --norc --noprofile");
  // Where a line with a path wraps depends on the temporary directory, so -J joins what the terminal has wrapped.
  const screen = (): string => tmux("capture-pane", "-p", "-J", "-t", "one").replace(/ +$/gm, "");
  return {
    type: (line) => {
      // Clears the screen, so that earlier output does not match.
      tmux("send-keys", "-R", "-t", "one");
      tmux("send-keys", "-t", "one", "-l", line);
      tmux("send-keys", "-t", "one", "Enter");
    },
    press: (...keys) => {
      tmux("send-keys", "-t", "one", ...keys);
    },
    shows: async (pattern, onFrame) => {
      for (;;) {
        const seen = screen();
        onFrame?.(seen);
        if (pattern.test(seen)) return seen;
        await setTimeout(pollIntervalMs);
      }
    },
    close: () => {
      tmux("kill-server");
    },
  };
}
