import { shellCommand } from "../shell-commands";
import {
  chain,
  configRemoveCommand,
  configSetCommand,
  placeholder,
  storeSecretCommand,
} from "../commands";
import { joinMessages, type Message, msg } from "../message";
import { shellQuote } from "../shell-quote";
import { optional } from "../error-entry";

/** Where advice creates a talosconfig. The current directory is usually a Git work tree. */
export const newTalosconfig = "~/.talos/<name>";

/** `path` is absent where the content was given as an argument. `endpoints` are quoted for a shell. */
export function talosconfigAdvice({
  cause = optional(),
  path = optional(),
  context = optional("<name>"),
  endpoints = optional("<control-plane addresses>"),
}): Message {
  switch (cause) {
    case "file":
      if (path.endsWith("/.talos/config"))
        return msg`Set the path of a readable talosconfig, with --talosconfig or in the stack: ${configSetCommand("talosconfigPath", placeholder("path"))}`;
      return msg`Set the path of a readable talosconfig, with --talosconfig or in the stack. To use talosctl's default, run: ${useTalosconfig("~/.talos/config", path)}`;
    case "other-file":
      return msg`Set the file that talosctl uses, with --talosconfig or in the stack. To use talosctl's default, run: ${useTalosconfig("~/.talos/config", path)}`;
    case "syntax":
      return path === ""
        ? msg`Correct the YAML in a file, then run: ${storeSecretCommand("talosconfig", "<file>")}`
        : `Correct the YAML in ${path}, or copy the file again from its source.`;
    case "context":
      return msg`Select the context of this cluster, with --context or in the stack. For example: ${configSetCommand("context", context)}`;
    case "endpoints":
      return msg`Set its endpoints: ${chain([shellCommand`talosctl --talosconfig ${fileArgument(path)} config endpoint <control-plane addresses>`, ...storeAgain("talosconfig", path)])}`;
    case "clock":
      return "Correct the clock of this machine, or wait until the certificate is valid.";
    default:
      return joinMessages(
        [
          "Get the talosconfig from the stack that created the cluster, or create a new one.",
          msg`  With another valid talosconfig: ${shellCommand`talosctl config new ${newTalosconfig} -n <control-plane node>`}`,
          // Unlike `config new`, `gen config` creates a file that others can read.
          msg`  Without one: ${shellCommand`(umask 077 && talosctl gen config --with-secrets secrets.yaml --output-types talosconfig --output ${newTalosconfig} <cluster> https://<endpoint>:6443)`}`,
          msg`  Then set its endpoints: ${shellCommand`talosctl --talosconfig ${newTalosconfig} config endpoint ${endpoints}`}`,
          msg`  Then pass it as --talosconfig, or run: ${useTalosconfig(newTalosconfig, path)}`,
        ],
        "\n",
      );
  }
}

/** `path` is absent where the content was given as an argument. */
export function kubeconfigAdvice({
  cause = optional(),
  path = optional(),
  context = optional(),
}): Message {
  const name = context === "" ? "<name>" : shellQuote(context);
  const select = shellCommand`kubectl config use-context ${name} --kubeconfig ${fileArgument(path)}`;
  switch (cause) {
    case "none":
      return "Set kubeconfigPath, or in a pod with a service account inCluster: true.";
    case "no-pod":
      return "Give the pod a service account, or set kubeconfigPath instead of inCluster.";
    case "context":
      return msg`Select the context of this cluster, for example: ${chain([select, ...storeAgain("kubeconfig", path)])}`;
    case "file":
    case "other-file":
      return msg`Set the file that kubectl uses (by default ~/.kube/config), or omit it to get a kubeconfig from Talos. To remove it from the stack, run: ${configRemoveCommand(path === "" ? "kubeconfig" : "kubeconfigPath")}`;
    default:
      return "Correct it, or omit it to get a kubeconfig from Talos.";
  }
}

/** Sets the argument that is in use, because talosconfig and talosconfigPath exclude each other. */
function useTalosconfig(file: string, path: string): Message {
  return path === ""
    ? storeSecretCommand("talosconfig", file)
    : configSetCommand("talosconfigPath", file);
}

function fileArgument(path: string): string {
  return path === "" ? "<file>" : shellQuote(path);
}

/** A stack that stores the content does not see a change to the file. */
function storeAgain(argument: string, path: string): readonly Message[] {
  return path === "" ? [storeSecretCommand(argument, "<file>")] : [];
}
