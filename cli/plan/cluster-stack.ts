import { rememberSecrets } from "../../provider/errors/redact";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { fieldsOf, textIn } from "../../provider/model/fields";
import { outputAt } from "../../provider/model/output-path";
import type { CredentialSource } from "../../provider/model/request";
import { readSetting } from "../../provider/settings/read-setting";
import { type PulumiOptions, readStackOutputs } from "./run-pulumi";
import type { StackSetting } from "./stack-file";

type Settings = ReadonlyMap<string, StackSetting>;

/** The settings that take precedence over each output, as in ClusterUpgrade. */
const alternatives = {
  talosconfig: ["talosconfig", "talosconfigPath", "clientConfiguration"],
  kubeconfig: ["kubeconfig", "kubeconfigPath"],
};

/**
 * Replaces `clusterStack` with the credentials that the settings lack, from that stack's outputs. Throws
 * STACK_FILE_UNUSABLE.
 */
export async function resolveClusterStack(
  settings: Settings,
  options: PulumiOptions,
): Promise<Settings> {
  const valueOf = (name: string): unknown => {
    const setting = settings.get(name);
    return setting?.kind === "plain" ? setting.value : undefined;
  };
  const stack = textIn(valueOf("clusterStack"));
  if (stack === undefined) return settings;
  const resolved = new Map([...settings].filter(([name]) => name !== "clusterStack"));
  const lacking = Object.entries(alternatives).flatMap(([name, others]) =>
    others.some((other) => settings.has(other)) ? [] : name,
  );
  if (lacking.length === 0) return resolved;
  const outputs = await readStackOutputs(stack, options);
  const given = valueOf("clusterStackOutputs");
  const names = fieldsOf(
    typeof given === "string" ? readSetting("clusterStackOutputs", given) : given,
  );
  const sources: Record<string, CredentialSource> = {};
  for (const name of lacking) {
    const output = textIn(names[name]) ?? name;
    const value = textIn(outputAt(outputs, output));
    if (value !== undefined) {
      rememberSecrets(value);
      resolved.set(name, { kind: "plain", value });
      sources[name] = { kind: "stack", stack, output };
    } else if (name === "talosconfig") {
      const problem = `it has no output "${output}" with a talosconfig`;
      const values = { path: `clusterStack ${stack}`, problem, cause: "cluster-stack" };
      throw new UpgradeError("STACK_FILE_UNUSABLE", { values });
    }
  }
  resolved.set("__credentialSources", { kind: "plain", value: sources });
  return resolved;
}
