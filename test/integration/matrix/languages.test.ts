import { appendFileSync, copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { findGoHost, findYamlHost } from "../../../scripts/find-tools";
import { projectRoot } from "../../../scripts/project-root";
import {
  assertUpgraded,
  type GuidedProject,
  openGuidedProject,
  recordAndPreview,
} from "../plugin/guided-project";

const languages = [
  {
    runtime: "go",
    findHost: findGoHost,
    writeProgram: async ({ directory, environment, guide, shell }: GuidedProject) => {
      // The engine has a cache directory of its own, in which the SDK would be compiled for minutes on every run.
      environment["GOCACHE"] = (await execa("go", ["env", "GOCACHE"])).stdout;
      writeFileSync(join(directory, "main.go"), guide("Go", "go"));
      // The engine's module pins the SDK and its dependencies.
      for (const file of ["go.mod", "go.sum"])
        copyFileSync(join(projectRoot(), "scripts/tools/pulumi", file), join(directory, file));
      await shell(
        "go mod edit -droptool github.com/pulumi/pulumi/pkg/v3/cmd/pulumi && go mod tidy",
      );
    },
  },
  {
    runtime: "yaml",
    findHost: findYamlHost,
    writeProgram: ({ directory, guide }: GuidedProject) => {
      appendFileSync(join(directory, "Pulumi.yaml"), guide("YAML", "yaml"));
    },
  },
];

describe("the plugin in a program that follows the guide", () => {
  for (const { runtime, findHost, writeProgram } of languages)
    it(`previews and upgrades with the runtime ${runtime}`, async () => {
      const project = await openGuidedProject(runtime, await findHost());
      try {
        await writeProgram(project);
        await recordAndPreview(project);
        await project.shell("pulumi up --skip-preview");
        await assertUpgraded(project);
      } finally {
        project.close();
      }
    });
});
