import { completionKey } from "../command-line/complete";
import { programName } from "../command-line/usage";
import type { Command, PreparedCommand } from "../command-line/command";

const shells = ["bash", "zsh"] as const;

export const completionCommand: Command = {
  name: "completion",
  summary: "print a script that completes commands, flags and hazards in bash or zsh",
  positional: { name: "shell", description: "bash or zsh", choices: shells },
  flags: {},
  examples: [
    ["completion bash >> ~/.bashrc", "for bash"],
    ["completion zsh >> ~/.zshrc", "for zsh"],
  ],
  exitCodes: "0 if the script was printed, 1 for an unknown shell.",
  printsScript: true,
  prepare: ({ positional }) => Promise.resolve(prepare(positional)),
};

function prepare(wanted: string | undefined): PreparedCommand {
  const shell = shells.find((each) => each === wanted);
  if (shell === undefined) {
    const property = wanted === undefined ? "a shell" : JSON.stringify(wanted);
    const reason = `${wanted === undefined ? "is missing" : "is not a supported shell"}: use bash or zsh`;
    return { kind: "invalid", validationErrors: [{ property, reason }] };
  }
  const stdout = scripts[shell];
  return { kind: "ready", run: () => Promise.resolve({ exitCode: 0, stdout, stderr: "" }) };
}

/** Both scripts fall back to file names when there are no candidates. */
const scripts = {
  bash: `# Completion of ${programName} in bash.
_pulumi_talos_upgrade() {
  local words
  words=$("\${COMP_WORDS[0]}" ${completionKey} "\${COMP_WORDS[@]:0:COMP_CWORD+1}" 2>/dev/null)
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o bashdefault -o default -F _pulumi_talos_upgrade ${programName}
`,
  zsh: `#compdef ${programName}
# Completion of ${programName} in zsh.
_pulumi_talos_upgrade() {
  local -a answers
  answers=("\${(@f)$("\${words[1]}" ${completionKey} "\${(@)words[1,CURRENT]}" 2>/dev/null)}")
  if [[ -n "\${answers[*]}" ]]; then
    _describe 'values' answers
  else
    _default
  fi
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
compdef _pulumi_talos_upgrade ${programName}
`,
} as const;
