import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import {
  describeWritten,
  type StackTarget,
  writeStackVersions,
} from "../../../../cli/versions/write-stack-file";
import { tempDirectory } from "../../../support/temp-directory";

const versions = { talosVersion: "1.14.8", kubernetesVersion: "1.37.4" };
const stack = (talos: string, kubernetes: string): string =>
  `config:\r\n  p:talosVersion: ${talos} # größe\r\n  p:kubernetesVersion: ${kubernetes}\r\n`;
const before = stack("1.13.2", "1.35.2");
const after = stack("1.14.8", "1.37.4");

describe("writing the versions of a stack", () => {
  let directory: string;
  const at = (name: string): string => join(directory, name);
  const put = (name: string, content: string | Buffer): void => {
    fs.mkdirSync(dirname(at(name)), { recursive: true });
    fs.writeFileSync(at(name), content);
  };

  beforeEach(() => {
    directory = tempDirectory();
    put("Pulumi.yaml", "name: p\n");
  });

  /** As `--stack` finds it: `text` is what pulumi reports. */
  const named = (text: string, name = "dev"): StackTarget => ({
    source: { name, path: at("Pulumi.yaml"), text, isSelected: false },
    isFile: false,
    profile: undefined,
    directory,
  });

  for (const [name, start] of Object.entries({ "UTF-8": "", "UTF-8 with a BOM": "\ufeff" })) {
    it(`edits ${name}, and keeps a symbolic link and the file mode`, async () => {
      put("shared/dev.yaml", start + before);
      fs.chmodSync(at("shared/dev.yaml"), 0o640);
      fs.symlinkSync("shared/dev.yaml", at("Pulumi.dev.yaml"));
      const written = await writeStackVersions(named(before), versions);
      const previous = { talosVersion: "1.13.2", kubernetesVersion: "1.35.2" };
      assert.deepEqual(written, { file: "Pulumi.dev.yaml", versions, previous, changed: true });
      assert.equal(fs.readFileSync(at("shared/dev.yaml"), "utf8"), after);
      assert.ok(fs.lstatSync(at("Pulumi.dev.yaml")).isSymbolicLink());
      assert.equal(fs.statSync(at("shared/dev.yaml")).mode & 0o777, 0o640);
      assert.deepEqual(fs.readdirSync(at("shared")), ["dev.yaml"]);
    });
  }

  it("finds the file of a qualified stack name in stackConfigDir", async () => {
    fs.rmSync(at("Pulumi.yaml"));
    put("Pulumi.yml", "name: p\nstackConfigDir: stacks\n");
    put("stacks/Pulumi.dev.yml", before);
    await writeStackVersions(named(before, "org/p/dev"), versions);
    assert.equal(fs.readFileSync(at("stacks/Pulumi.dev.yml"), "utf8"), after);
  });

  it("writes into the namespace of the stack, and keeps the program's own versions", async () => {
    const withUpgrade = (text: string) =>
      before + text.replace("config:\r\n", "").replaceAll("p:", "upgrade:");
    put("Pulumi.dev.yaml", withUpgrade(before));
    const target = named(withUpgrade(before));
    await writeStackVersions(
      { ...target, source: { ...target.source, namespace: "upgrade" } },
      versions,
    );
    assert.equal(fs.readFileSync(at("Pulumi.dev.yaml"), "utf8"), withUpgrade(after));
  });

  it("does not rewrite a file that has the versions", async () => {
    put("Pulumi.dev.yaml", after);
    const { ino } = fs.statSync(at("Pulumi.dev.yaml"));
    assert.equal((await writeStackVersions(named(after), versions)).changed, false);
    assert.equal(fs.statSync(at("Pulumi.dev.yaml")).ino, ino);
  });

  it("names the old versions, and warns of the one that it lowers", async () => {
    const requested = stack("1.15.1", "1.35.2");
    put("Pulumi.dev.yaml", requested);
    const [wrote = "", ...warnings] = describeWritten(
      await writeStackVersions(named(requested), versions),
    );
    assert.match(wrote, /1\.15\.1 → 1\.14\.8.*1\.35\.2 → 1\.37\.4/);
    assert.equal(warnings.length, 1);
    assert.match(warnings.join(), /talosVersion/);
  });

  const partial = "environment: [base]\nconfig:\n  p:talosVersion: 1.13.2\n";

  it("adds a version that no ESC environment supplies", async () => {
    put("Pulumi.dev.yaml", partial);
    assert.equal((await writeStackVersions(named(partial), versions)).changed, true);
  });

  const refusals: readonly (readonly [problem: RegExp, arrange: () => StackTarget])[] = [
    [/no such file/, () => named(partial, "other")],
    [/kubernetesVersion .*outside/, () => named(before)],
    [/kubernetesVersion .*profile/, () => ({ ...named(partial), profile: "p.yaml" })],
    [
      /kubernetesVersion .*ESC/,
      () => {
        const target = named(partial);
        const source = { ...target.source, path: at("Pulumi.dev.yaml") };
        return { ...target, source, isFile: true };
      },
    ],
    [
      /kubernetesVersion .*Pulumi\.yaml/,
      () => {
        put("Pulumi.yaml", "name: p\nconfig:\n  kubernetesVersion: 1.35.2\n");
        return named(before);
      },
    ],
    [
      /program .*not take talosVersion/,
      () => ({ ...named(partial), setByProgram: ["talosVersion"] }),
    ],
    [
      /read-only/,
      () => {
        fs.chmodSync(at("Pulumi.dev.yaml"), 0o444);
        return named(partial);
      },
    ],
  ];
  for (const [problem, arrange] of refusals) {
    it(`refuses and changes nothing: ${problem.source}`, async () => {
      put("Pulumi.dev.yaml", partial);
      await assert.rejects(writeStackVersions(arrange(), versions), {
        code: "STACK_FILE_UNUSABLE",
        message: new RegExp(`${problem.source}.*Do next:.*talosVersion: 1.14.8`, "s"),
      });
      assert.equal(fs.readFileSync(at("Pulumi.dev.yaml"), "utf8"), partial);
    });
  }
});
