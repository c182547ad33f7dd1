import { configSetCommand, shellQuote } from "../config-command";
import type { ErrorValues } from "../error-entry";

/** `path` is absent where the content was given as an argument. `endpoints` are quoted for a shell. */
export function talosconfigAdvice({
  cause,
  path,
  context = "<name>",
  endpoints = "<control-plane addresses>",
}: ErrorValues): string {
  switch (cause) {
    case "file":
      return `Give the path of a readable talosconfig, in --talosconfig or in the stack. For the one that talosctl uses by default, run: ${useTalosconfig("~/.talos/config", path)}`;
    case "other-file":
      return `Give the file that talosctl uses, in --talosconfig or in the stack. For its default one, run: ${useTalosconfig("~/.talos/config", path)}`;
    case "syntax":
      return path === undefined
        ? "Correct the YAML in a file, then run: pulumi config set --secret talosconfig < <file>"
        : `Correct the YAML in ${path}, or copy the file again from its source.`;
    case "context":
      return `Select the context of this cluster, with --context or in the stack. For example: ${configSetCommand("context", context)}`;
    case "endpoints":
      return `Set its endpoints: talosctl --talosconfig ${fileWord(path)} config endpoint <control-plane addresses>${storeAgain("talosconfig", path)}`;
    case "clock":
      return "Correct the clock of this machine, or wait until the certificate is valid.";
    default:
      return [
        "Take it from the stack that created the cluster, or create a new one.",
        "  With another valid talosconfig: talosctl config new talosconfig.new -n <control-plane node>",
        "  Without one: talosctl gen config --with-secrets secrets.yaml --output-types talosconfig --output talosconfig.new <cluster> https://<endpoint>:6443",
        `  Then set its endpoints: talosctl --talosconfig talosconfig.new config endpoint ${endpoints}`,
        `  Then pass it as --talosconfig, or run: ${useTalosconfig("talosconfig.new", path)}`,
      ].join("\n");
  }
}

/** `path` is absent where the content was given as an argument. */
export function kubeconfigAdvice({ cause, path, context }: ErrorValues): string {
  const store = storeAgain("kubeconfig", path);
  switch (cause) {
    case "none":
      return "Set kubeconfigPath, or in a pod with a service account inCluster: true.";
    case "no-pod":
      return "Give the pod a service account, or set kubeconfigPath instead of inCluster.";
    case "context":
      return `Select the context of this cluster, for example: kubectl config use-context ${context === undefined ? "<name>" : shellQuote(String(context))} --kubeconfig ${fileWord(path)}${store}`;
    case "file":
    case "other-file":
      return `Give the file that kubectl uses, by default ~/.kube/config, or leave it out: Talos then provides one. To leave it out of the stack, run: pulumi config rm ${path === undefined ? "kubeconfig" : "kubeconfigPath"}`;
    default:
      return "Correct it, or leave it out: Talos then provides one.";
  }
}

/** Sets the argument that is in use, because talosconfig and talosconfigPath exclude each other. */
function useTalosconfig(file: string, path: string | number | undefined): string {
  return path === undefined
    ? `pulumi config set --secret talosconfig < ${file}`
    : configSetCommand("talosconfigPath", file);
}

function fileWord(path: string | number | undefined): string {
  return path === undefined ? "<file>" : shellQuote(String(path));
}

/** A stack that stores the content does not see a change to the file. */
function storeAgain(argument: string, path: string | number | undefined): string {
  return path === undefined ? ` && pulumi config set --secret ${argument} < <file>` : "";
}
