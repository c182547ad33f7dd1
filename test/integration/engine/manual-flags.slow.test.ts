import assert from "node:assert/strict";
import { execa } from "execa";
import { findPulumi, findTalosctl } from "../../../scripts/find-tools";
import { commandsOf, manualPages, readPage, wordsOf } from "../../support/manual";

const binaries = {
  pulumi: async () => (await findPulumi()).binary,
  talosctl: () => findTalosctl("1.13.0"),
};

/** Flags of Talos 1.15, for which the tests have no talosctl. */
const newerFlags = ["--etcd", "--with-pqc"];

const commands = commandsOf(manualPages.map(readPage).join("\n")).map(wordsOf);

describe("the manual's commands of other tools", () => {
  for (const [name, find] of Object.entries(binaries))
    it(`have only flags that the help of ${name} lists for them`, async () => {
      const binary = await find();
      const withFlags = commands.filter(
        ([first, ...rest]) => first === name && rest.some((word) => word.startsWith("-")),
      );
      assert.ok(withFlags.length > 3);
      for (const [, ...words] of withFlags) {
        const rest = words[0] === "--talosconfig" ? words.slice(2) : words;
        const end = rest.findIndex((word) => !/^[a-z][a-z\d-]*$/.test(word));
        const subcommand = end === -1 ? rest : rest.slice(0, end);
        // Pulumi lists --plan only as an experimental flag.
        const env = { PULUMI_EXPERIMENTAL: "true", PULUMI_SKIP_UPDATE_CHECK: "true" };
        const { stdout } = await execa(binary, [...subcommand, "--help"], { env });
        const unknown = words
          .flatMap((word) => /^--?[a-z][\w-]*/.exec(word) ?? [])
          .filter((flag) => !newerFlags.includes(flag))
          .filter((flag) => !new RegExp(` ${flag}[ ,[]`).test(stdout));
        assert.deepEqual(unknown, [], `${name} ${words.join(" ")}`);
      }
    });
});
