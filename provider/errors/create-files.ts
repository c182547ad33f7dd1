import { type ClusterFiles, createdPath } from "./cluster-files";
import { chain, cliCommand } from "./commands";
import { joinMessages, type Message, msg, toParts } from "./message";
import type { ClusterFlags, ConfigFile, Part } from "./message-parts";
import { clusterCommand, shellCommand } from "./shell-commands";
import { stepsOf } from "./steps";

/**
 * Where the stack has no file for a command to name, the first such command starts by creating one. `created` has the
 * files of earlier messages, and gets those of this one.
 */
export function withCreatedFiles(
  message: Message,
  files: ClusterFiles | undefined,
  created: Set<ConfigFile>,
): Message {
  if (files === undefined) return message;
  const prepare = (command: Message): readonly Message[] =>
    toParts(command)
      .flatMap(flagsIn)
      .flatMap((flags) => {
        const { file } = flags;
        if (files[file] !== undefined || created.has(file)) return [];
        created.add(file);
        const create = createCommand(flags, files);
        // talosctl gets the kubeconfig, and may need its own file for that.
        return [...prepare(create), create];
      });
  const steps = stepsOf(message).map(({ text, command }) =>
    command === undefined ? text : msg`${text}${chain([...prepare(command), command])}`,
  );
  return joinMessages(steps, "");
}

function flagsIn(part: Part): readonly ClusterFlags[] {
  if (typeof part === "string") return [];
  if (part.kind === "shell") return part.parts.flatMap(flagsIn);
  return part.kind === "cluster-flags" ? [part] : [];
}

function createCommand(
  { file, controlPlane = "<control-plane node>" }: ClusterFlags,
  files: ClusterFiles,
): Message {
  const path = createdPath(file, files);
  return file === "talosconfig"
    ? shellCommand`${cliCommand("export-talosconfig")} --output ${path}`
    : clusterCommand`talosctl kubeconfig ${path} --force -n ${controlPlane}`;
}
