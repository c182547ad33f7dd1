import { execFileSync } from "node:child_process";

const tools = ["pulumi", "npx", "talosctl", "kubectl", "virtctl", "df", "ls", "mkdir"];

/** The indented lines of a screen that start with a tool. */
export function commandLines(screen: string): readonly string[] {
  return screen.match(new RegExp(`^ +(?:${tools.join("|")}) .*`, "gm")) ?? [];
}

/** Runs the commands of a screen in a shell whose tools only record their calls. Returns the words of each call. */
export function paste(screen: string): readonly (readonly string[])[] {
  const recorders = tools.map((tool) => `${tool}() { printf '%s\\037' ${tool} "$@"; echo; }`);
  const script = [...recorders, ...commandLines(screen)].join("\n");
  const output = execFileSync("/bin/sh", ["-ec", script], {
    encoding: "utf8",
    env: { PATH: "/nonexistent" },
  });
  return (output.match(/.+/g) ?? []).map((call) => call.split("\u001F").slice(0, -1));
}

/** The value of each path after the screen's `pulumi config` commands have run in order. */
export function pastedSettings(screen: string): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  for (const [tool, group, verb, ...words] of paste(screen)) {
    if (tool !== "pulumi" || group !== "config") continue;
    const values = words.filter(
      (word, at) => !word.startsWith("--") && words[at - 1] !== "--stack",
    );
    const pairs = verb === "set-all" ? values.map((pair) => pair.split(/=(.*)/)) : [values];
    for (const [path = "", value] of pairs) {
      if (value === undefined) settings.delete(path);
      else settings.set(path, value);
    }
  }
  return settings;
}
