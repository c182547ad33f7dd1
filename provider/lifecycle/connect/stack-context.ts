import { engineText } from "../../adapters/system/engine-log";
import { rememberSecrets } from "../../errors/redact";
import { setCurrentStack } from "../../errors/stack-commands";
import { type Fields, fieldsOf, isFields, listOf, textIn } from "../../model/fields";
import { rememberPulumiSecrets } from "../../settings/pulumi-secrets";
import { readStackFiles, type StackFiles, writtenSettings } from "../../settings/stack-files";
import type { Dependencies } from "../dependencies";
import { parseUrn } from "../../model/urn";

type Method<Args extends readonly unknown[], Result> = (...args: Args) => Promise<Result>;

/**
 * Returns the wrapper for the provider's methods. It redacts errors: Pulumi passes secrets in clear text, and prints
 * anything thrown, including its stack.
 */
export function redactingWrapper(
  dependencies: Pick<Dependencies, "files" | "inputContext">,
): <Args extends readonly unknown[], Result>(method: Method<Args, Result>) => Method<Args, Result> {
  let activeCalls = 0;
  // Only `check` receives it.
  let organization: string | undefined;
  return (method) =>
    async (...args) => {
      rememberSecrets(JSON.stringify(args));
      const properties = args.filter(isFields);
      organization ??= textIn(fieldsOf(properties.at(-1)?.["__run"])["organization"]);
      activeCalls += 1;
      try {
        await readStackContext(properties, organization, dependencies);
        return await method(...args);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        error.message = engineText(error.message);
        error.stack = engineText(error.stack ?? "");
        throw error;
      } finally {
        activeCalls -= 1;
        if (activeCalls === 0) setCurrentStack(undefined);
      }
    };
}

/** Learns from the properties of a provider call which values are secret, and which stack its advice is for. */
async function readStackContext(
  properties: readonly Fields[],
  organization: string | undefined,
  dependencies: Pick<Dependencies, "files" | "inputContext">,
): Promise<void> {
  const urn = properties.findLast((each) => "__urn" in each)?.["__urn"];
  const { stack, ...written } = await readCurrentStack(urn, dependencies);
  const secrets = properties
    .flatMap((each) => [...listOf(each["__secrets"]), ...listOf(each["__secretSettings"])])
    .map(({ name, value }) => ({ name: textIn(name) ?? "", value }));
  rememberPulumiSecrets(secrets, written);
  // A self-managed backend has only the organization "organization".
  const isQualified = organization !== undefined && organization !== "organization";
  const name = isQualified ? `${organization}/${stack}` : stack;
  if (stack !== "") setCurrentStack({ name, ...writtenSettings(written) });
}

/** The name and the files of the stack that a resource belongs to. */
export async function readCurrentStack(
  urn: unknown,
  { files, inputContext }: Pick<Dependencies, "files" | "inputContext">,
): Promise<StackFiles & { readonly stack: string }> {
  const stack = parseUrn(textIn(urn)).stack ?? "";
  const directory = inputContext().projectDirectory;
  return { stack, ...(await readStackFiles({ directory, stack }, files)) };
}
