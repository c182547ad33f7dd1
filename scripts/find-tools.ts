import { condaSource, downloadSource, goBuildSource } from "./install-tool";
import { cacheSource, environmentSource, pathSource } from "./look-up";
import { currentHost, type Progress, type HostEnvironment } from "./environment";
import {
  type Attempt,
  type Installation,
  isToolMissing,
  type Tool,
  toolMissing,
  type ToolSource,
} from "./tool";
import {
  age,
  currentPulumi,
  etcd,
  etcdMinors,
  etcdRelease,
  etcdutl,
  goHost,
  kubeApiserver,
  pulumi,
  pythonHost,
  talosctl,
  versitygw,
  yamlHost,
} from "./catalogue";

/** Sources of an installed tool, in order of precedence. */
export const lookUps: readonly ToolSource[] = [environmentSource, pathSource, cacheSource];

/** Downloads and builds come last. */
export const allWays: readonly ToolSource[] = [
  ...lookUps,
  downloadSource,
  condaSource,
  goBuildSource,
];

/** These install nothing, and reject if the binary is missing. */
export const findPulumi = installationOf(pulumi);
export const findCurrentPulumi = installationOf(currentPulumi);
export const findPythonHost = installationOf(pythonHost);
export const findGoHost = installationOf(goHost);
export const findYamlHost = installationOf(yamlHost);
export const findAge = installationOf(age);
export const findEtcd = pathOf(etcd);
export const findEtcdutl = pathOf(etcdutl);
export const findKubeApiserver = pathOf(kubeApiserver);
export const findVersitygw = pathOf(versitygw);

/** The path of an etcd of one of `etcdMinors`. */
export function findEtcdRelease(version: string): Promise<string> {
  return pathOf(etcdRelease(version))();
}

/** The path of a talosctl of this exact version, such as `1.13.0`. Rejects if it is not installed. */
export function findTalosctl(version: string, host?: HostEnvironment): Promise<string> {
  return pathOf(talosctl(version))(host);
}

/** These download or build the binary if it is missing. */
export const getPulumi = () => getTool(pulumi, allWays, currentHost());
export const getTalosctl = async (version: string): Promise<string> =>
  (await getTool(talosctl(version), allWays, currentHost())).binary;

function installationOf(tool: Tool) {
  return (host: HostEnvironment = currentHost()): Promise<Installation> =>
    getTool(tool, lookUps, host);
}

function pathOf(tool: Tool) {
  return async (host: HostEnvironment = currentHost()): Promise<string> =>
    (await getTool(tool, lookUps, host)).binary;
}

/** Tries the sources in order. If none has the tool, the error gives the reason of each. */
export async function getTool(
  tool: Tool,
  ways: readonly ToolSource[],
  host: HostEnvironment,
): Promise<Installation> {
  const need = needOfRun(tool, host);
  const attempts: Attempt[] = [];
  for (const way of ways) {
    const outcome = await way.resolve(tool, host);
    if (outcome.kind === "found") return outcome.installation;
    attempts.push({ source: way.name, reason: outcome.reason });
  }
  const error = toolMissing(tool, attempts);
  // A tool that the set-up must provide is an error, so that no test is skipped for it.
  throw need && need.without === undefined ? new Error(error.message) : error;
}

/**
 * What the purpose of this run says about a tool. Undefined without a purpose. Throws if the tool is not on its
 * list.
 */
function needOfRun(tool: Tool, { environment }: HostEnvironment): Need | undefined {
  const purpose = environment[purposeVariable];
  if (!purpose) return undefined;
  const need = needsOf(purpose).find(
    ({ tool: { name, version } }) => name === tool.name && version === tool.version,
  );
  if (need) return need;
  const reason = `all tests of "${purpose}" run without it, whatever is installed`;
  const advice = "have the test use a tool of this purpose, or change scripts/find-tools.ts.";
  throw toolMissing(tool, [{ source: "purpose", reason }], advice);
}

function needsOf(purpose: string): readonly Need[] {
  const needs = purposes[purpose];
  if (!needs) throw new Error(`There is no purpose ${purpose}.`);
  return needs;
}

/** Finds or gets all tools of a purpose. Optional ones may be missing. */
export async function getToolsFor(purpose: string, progress: Progress): Promise<void> {
  await getNeeds(needsOf(purpose), currentHost(progress));
}

/** Gets the tools of a list of needs, one after the other. */
export async function getNeeds(needs: readonly Need[], host: HostEnvironment): Promise<void> {
  for (const need of needs) await getNeed(need, host);
}

async function getNeed(need: Need, host: HostEnvironment): Promise<void> {
  try {
    await getTool(need.tool, allWays, host);
  } catch (error) {
    if (need.without === undefined || !isToolMissing(error)) throw error;
    host.progress.note(`${error.message}\n${need.without}`);
  }
}

/** A tool that a purpose needs. */
interface Need {
  readonly tool: Tool;
  /** What happens without the tool. Left out: the tool is required. */
  readonly without?: string;
}

/** talosctl for demo and quick tests: the first version with the new upgrade API. */
const quickVersion = "1.13.0";

/** talosctl for all tests: the last minor with the old upgrade API, and the first with the new one. */
const testVersions: readonly string[] = ["1.12.0", quickVersion];

/** Further talosctl versions of the matrix. */
const furtherVersions: readonly string[] = ["1.9.5", "1.10.0", "1.11.0"];

/** Joins the matrix if it can be downloaded. */
export const joiningVersion = "1.14.1";

const matrixWithout = `The matrix runs without talosctl ${joiningVersion}.`;
const quickNeeds: readonly Need[] = [{ tool: pulumi }, { tool: talosctl(quickVersion) }];
const allNeeds: readonly Need[] = [
  ...[pulumi, ...testVersions.map(talosctl), etcd, kubeApiserver, etcdutl, versitygw].map(
    (tool) => ({ tool }),
  ),
  ...etcdMinors.map((version) => ({ tool: etcdRelease(version) })),
  { tool: pythonHost },
  { tool: age, without: "The tests of encryption run without the real age." },
];

/**
 * Names the purpose of a run of all its tests. Such a run finds only the tools of its purpose, so that a test
 * that needs another tool fails on every machine.
 */
export const purposeVariable = "PULUMI_TALOS_UPGRADE_PURPOSE";

/** Which tools each purpose needs. */
export const purposes: Readonly<Record<string, readonly Need[]>> = {
  test: [],
  integration: quickNeeds,
  bench: quickNeeds,
  all: allNeeds,
  matrix: [
    ...allNeeds,
    { tool: currentPulumi },
    { tool: goHost },
    { tool: yamlHost },
    ...furtherVersions.map((version) => ({ tool: talosctl(version) })),
    { tool: talosctl(joiningVersion), without: matrixWithout },
  ],
};
