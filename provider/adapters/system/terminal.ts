import { execFileSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";

/**
 * The width of the terminal while Pulumi draws its live table there. Undefined when Pulumi prints one line per message,
 * as with `--diff`, `--json` and in CI.
 *
 * Providers cannot query which display the engine uses. Only the table puts the terminal into raw mode
 * (pulumi/pulumi pkg/backend/display/progress.go, ShowProgressEvents).
 */
export function liveTableWidth(readSettings: () => string = terminalSettings): number | undefined {
  const settings = readSettings();
  // Pagers and line editors also turn off icanon, but they keep isig.
  if (!/(?<!\S)-isig\b/.test(settings) || !/(?<!\S)-icanon\b/.test(settings)) return undefined;
  // GNU and BusyBox print `columns 80`, BSD prints `80 columns`.
  const [, gnu, bsd] = /columns (\d+)|(\d+) columns/.exec(settings) ?? [];
  return Number(gnu ?? bsd) || undefined;
}

/** Empty without a controlling terminal. Not through run-child: stty needs the terminal as its input, and ends at once. */
function terminalSettings(): string {
  let terminal: number | undefined;
  try {
    terminal = openSync("/dev/tty", "r");
    return execFileSync("stty", ["-a"], {
      stdio: [terminal, "pipe", "ignore"],
      env: { PATH: "/usr/bin:/bin:/run/current-system/sw/bin", LC_ALL: "C" },
      encoding: "utf8",
      timeout: 2_000,
    });
  } catch {
    return "";
  } finally {
    if (terminal !== undefined) closeSync(terminal);
  }
}
