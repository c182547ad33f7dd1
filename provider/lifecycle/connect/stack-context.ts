import { describeException } from "../../errors/crash";
import type { CurrentStack } from "../../errors/render";
import { openScreen, type Screen } from "../../errors/screen";
import { engineText } from "../../adapters/system/engine-log";
import { wrapDiagnostic } from "../../adapters/system/wrap-diagnostic";
import { rememberSecrets, redact } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { type Fields, fieldsOf, isFields, listOf, textIn } from "../../model/fields";
import { rememberPulumiSecrets } from "../../settings/pulumi-secrets";
import { readStackFiles, type StackFiles, writtenSettings } from "../../settings/stack-files";
import { credentialsOf } from "../../inputs/build-request";
import { readClusterFiles } from "./cluster-files";
import type { Dependencies } from "./dependencies";
import { parseUrn } from "../../model/urn";

type Method<Args extends readonly unknown[], Result> = (...args: Args) => Promise<Result>;

/**
 * Returns the wrapper for the provider's methods. It gives each call the dependencies for its stack. It also redacts
 * errors: Pulumi passes secrets in clear text, and prints anything thrown, including its stack trace.
 */
export function providerCallWrapper(
  dependencies: Dependencies,
): <Args extends readonly unknown[], Result>(
  method: (dependencies: Dependencies, ...args: Args) => Promise<Result>,
) => Method<Args, Result> {
  // Only `check` receives these. The namespaces of the settings are by URN.
  let organization: string | undefined;
  const namespaces = new Map<unknown, string | undefined>();
  return (method) =>
    async (...args) => {
      rememberSecrets(JSON.stringify(args));
      const properties = args.filter(isFields);
      const { __run: run, __urn: urn } = properties.at(-1) ?? {};
      organization ??= textIn(fieldsOf(run)["organization"]);
      if (run !== undefined) namespaces.set(urn, textIn(fieldsOf(run)["namespace"]));
      const program = { organization, namespace: namespaces.get(urn) };
      let screen = openScreen(undefined);
      try {
        const stack = await readStackContext(properties, program, dependencies);
        screen = openScreen(stack);
        return await method(forStack(dependencies, stack, screen), ...args);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        const message =
          error instanceof UpgradeError
            ? wrapDiagnostic(engineText(screen(error.text)))
            : withBugReport(error, dependencies);
        error.stack = engineText((error.stack ?? "").replace(error.message, () => message));
        error.message = engineText(message);
        throw error;
      }
    };
}

/** The failure of an update has an UpgradeError as its cause, and is complete. */
function withBugReport(error: Error, { toolVersion }: Dependencies): string {
  if (error.cause instanceof UpgradeError) return error.message;
  return `${redact(error.message)}\n${describeException(error, toolVersion)}`;
}

function forStack(
  dependencies: Dependencies,
  stack: CurrentStack | undefined,
  screen: Screen,
): Dependencies {
  return {
    ...dependencies,
    stack,
    screen,
    inputContext: () => ({ ...dependencies.inputContext(), stack }),
    openProgress: (urn) => dependencies.openProgress(urn, screen),
  };
}

/** Learns from the properties of a provider call which values are secret, and which stack its advice is for. */
async function readStackContext(
  properties: readonly Fields[],
  { organization, namespace }: Readonly<Record<"organization" | "namespace", string | undefined>>,
  dependencies: Pick<Dependencies, "files" | "clock" | "inputContext">,
): Promise<CurrentStack | undefined> {
  const inputs = properties.findLast((each) => "__urn" in each) ?? {};
  const { stack, ...written } = await readCurrentStack(inputs["__urn"], dependencies);
  const secrets = properties
    .flatMap((each) => [...listOf(each["__secrets"]), ...listOf(each["__secretSettings"])])
    .map(({ name, value }) => ({ name: textIn(name) ?? "", value }));
  rememberPulumiSecrets(secrets, written);
  // A self-managed backend has only the organization "organization".
  const isQualified = organization !== undefined && organization !== "organization";
  const name = isQualified ? `${organization}/${stack}` : stack;
  if (stack === "") return undefined;
  const clusterFiles = await readClusterFiles(credentialsOf(inputs), dependencies);
  return { name, ...writtenSettings(written, namespace), clusterFiles };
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
