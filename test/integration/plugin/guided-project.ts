import assert from "node:assert/strict";
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import type { Installation } from "../../../scripts/tool";
import { codeBlock } from "../../support/code-blocks";
import { removeDirectory } from "../../support/remove-directory";
import { type Fixture, mutationsOf, openFixture, runningOn } from "../engine/support/fixture";

/** A user's project outside the checkout, with the selected stack `dev` and a simulated cluster. */
export interface GuidedProject {
  readonly fixture: Fixture;
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
  /** A code block of docs/languages.md. */
  readonly guide: (heading: string, language: string) => string;
  /** Runs commands as a user types them, and returns their output. Throws if one fails. */
  readonly shell: (commands: string) => Promise<string>;
  readonly close: () => void;
}

/** The versions of the cluster before and after the guide's upgrade. */
export const [oldTalos, newTalos] = ["1.13.0", "1.13.4"];

/** Creates an empty project, and follows the guide's set-up with the packed tarball. */
export async function openGuidedProject(
  runtime: string,
  host: Installation,
): Promise<GuidedProject> {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), "guided-")));
  const directory = join(parent, "project");
  mkdirSync(directory);
  writeFileSync(join(directory, "Pulumi.yaml"), `name: machines\nruntime: ${runtime}\n`);
  const fixture = await openFixture({
    sim: { talosVersion: oldTalos, controlPlanes: 3, workers: 0 },
    engine: { program: directory },
  });
  copyFileSync(fixture.simulator.talosconfigPath, join(directory, "talosconfig"));
  const { environment: inherited } = fixture.engine;
  const environment = {
    ...inherited,
    // The host's directory may hold an older pulumi, so it follows that of the engine.
    PATH: inherited["PATH"]?.split(delimiter).toSpliced(1, 0, host.directory).join(delimiter),
    PULUMI_SKIP_CONFIRMATIONS: "true",
    npm_config_prefer_offline: "true",
    npm_config_audit: "false",
  };
  const shell = async (commands: string): Promise<string> => {
    const options = { cwd: directory, env: environment, all: true, stdin: "ignore" } as const;
    return (await execa("sh", ["-ec", commands], options)).all;
  };
  const guide = (heading: string, language: string): string =>
    codeBlock(join(projectRoot(), "docs/languages.md"), heading, language);
  const close = (): void => {
    fixture.close();
    removeDirectory(parent);
  };
  try {
    const pack = ["pack", "--silent", "--ignore-scripts", "--pack-destination", parent];
    const { stdout } = await execa("npm", pack, { cwd: projectRoot() });
    await shell("pulumi stack init dev");
    await shell(guide("Set up", "sh").replace("<tarball>", `../${stdout.trim()}`));
    rmSync(join(parent, stdout.trim()));
    appendFileSync(join(directory, "Pulumi.yaml"), guide("Set up", "yaml"));
    appendFileSync(join(directory, "Pulumi.yaml"), guide("Run it in CI", "yaml"));
  } catch (error) {
    close();
    throw error;
  }
  return { fixture, directory, environment, guide, shell, close };
}

/** Follows the guide up to the preview of the upgrade, which must show every node and change nothing. */
export async function recordAndPreview({ fixture, guide, shell }: GuidedProject): Promise<void> {
  await shell(guide("Record the cluster", "sh").replace("~/.talos/config", "talosconfig"));
  const preview = await shell(guide("Upgrade", "sh"));
  for (const name of fixture.simulator.sim.nodes.keys())
    assert.match(preview, new RegExp(`\\+ +\\[\\d+\\]: .*${name}`), preview);
  assert.deepEqual(mutationsOf(fixture), []);
}

/** The Talos version that each node really runs. */
export function talosVersionsOf({ fixture }: GuidedProject): readonly string[] {
  return runningOn(fixture).map((line) => line.split(" ")[1] ?? "");
}

/** Checks the cluster, the program's output and the next preview. */
export async function assertUpgraded(project: GuidedProject): Promise<void> {
  assert.deepEqual(talosVersionsOf(project), [newTalos, newTalos, newTalos]);
  assert.equal(await project.shell("pulumi stack output talosVersion"), newTalos);
  await project.shell("pulumi preview --expect-no-changes");
}
