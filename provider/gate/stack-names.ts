import { parseUrn } from "../model/urn";
import type { ExportStack, ReadUpdates, StackExport } from "../ports/stacks";
import { readStackState } from "./stack-state";

interface StackAccess {
  readonly exportStack?: ExportStack | undefined;
  readonly readUpdates?: ReadUpdates | undefined;
}

interface Scope {
  readonly organization: string | undefined;
  /** Undefined on the command line, which runs in the project's directory. */
  readonly project?: string | undefined;
}

/** File and bucket backends have only this one. */
const selfManaged = "organization";

/**
 * Resolves short stack names in this organization and project. Pulumi would use the caller's default organization
 * (pulumi v3.259.0 pkg/backend/httpstate/backend.go, ParseStackReference), and the project of the working directory,
 * which is not that of an inline program.
 */
export function inProject<Given extends StackAccess>(scope: Scope, given: Given): Given {
  const { exportStack, readUpdates } = given;
  if (exportStack === undefined) return given;
  const legacyNames = new Map<string, string>();
  const exportInProject: ExportStack = async (stack, directory) => {
    const fullName = qualify(stack, scope);
    const exported = await exportStack(fullName, directory);
    const [organization, project, shortName] = fullName.split("/");
    if (exported.kind === "state" || organization !== selfManaged || shortName === undefined)
      return exported;
    // The legacy layout of self-managed backends rejects full names, and has one namespace for all projects.
    const legacy = await exportStack(shortName, directory);
    if (!belongsTo(project, legacy)) return exported;
    legacyNames.set(stack, shortName);
    return legacy;
  };
  if (readUpdates === undefined) return { ...given, exportStack: exportInProject };
  const readInProject: ReadUpdates = (stack, directory, since) =>
    readUpdates(legacyNames.get(stack) ?? qualify(stack, scope), directory, since);
  return { ...given, exportStack: exportInProject, readUpdates: readInProject };
}

function qualify(stack: string, scope: Scope): string {
  const [name = "", organization = scope.organization, ...more] = stack.split("/").reverse();
  if (more.length > 0 || organization === undefined) return stack;
  if (scope.project !== undefined) return `${organization}/${scope.project}/${name}`;
  return organization === selfManaged ? stack : `${organization}/${name}`;
}

function belongsTo(project: string | undefined, exported: StackExport): boolean {
  const state = readStackState(exported);
  return (
    state.kind === "clusters" && state.clusters.some(({ urn }) => parseUrn(urn).project === project)
  );
}
