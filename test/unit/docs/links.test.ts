import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";
import { projectRoot } from "../../../scripts/project-root";
import { productText } from "./product-text";

const read = (path: string): string => readFileSync(join(projectRoot(), path), "utf8");

const pagesIn = (directory: string): readonly string[] =>
  readdirSync(join(projectRoot(), directory)).flatMap((file) =>
    file.endsWith(".md") ? join(directory, file) : [],
  );

/** As GitHub derives them from the headings. */
function readAnchors(page: string): readonly string[] {
  const prose = read(page).replace(/^ *```[^]*?^ *```/gm, "");
  return [...prose.matchAll(/^#+ (.*)$/gm)].map(([, title = ""]) =>
    title
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

function readLinks(page: string): readonly string[] {
  return [...read(page).matchAll(/\]\((?!https?:)([^\s)]+)\)/g)].map(([, link = ""]) => link);
}

function isBroken(link: string, page: string): boolean {
  const [file = "", anchor] = link.split("#");
  const target = file === "" ? page : join(dirname(page), file);
  if (!existsSync(join(projectRoot(), target))) return true;
  return anchor !== undefined && !readAnchors(target).includes(anchor);
}

describe("the links in the documentation", () => {
  for (const page of [".", "docs", "contributing", "scripts", "simulator"].flatMap(pagesIn))
    it(`lead to a file and a heading: ${page}`, () => {
      assert.deepEqual(
        readLinks(page).filter((link) => isBroken(link, page)),
        [],
      );
    });

  it("lead from messages and the template to a page and a heading", () => {
    const ours = /(?<=(?:see |in |as |[(;.] ?|talos-upgrade\/)docs\/)[\w-]+\.md(?:#[\w-]+)?/gi;
    const links = productText().match(ours) ?? assert.fail("there are none");
    assert.deepEqual(
      links.filter((link) => isBroken(link, "docs/troubleshooting.md")),
      [],
    );
  });

  it("lead from the README only to files of the package", () => {
    const { files } = JSON.parse(read("package.json")) as { files: readonly string[] };
    const reached = new Set(["README.md"]);
    for (const page of reached) {
      if (!page.endsWith(".md")) continue;
      for (const link of readLinks(page))
        if (!link.startsWith("#")) reached.add(join(dirname(page), link.replace(/#.*/, "")));
    }
    const isPacked = (path: string): boolean =>
      files.some((glob) => matchesGlob(path, glob) || matchesGlob(join(path, "any"), glob));
    assert.deepEqual(
      [...reached].filter((path) => !isPacked(path)),
      [],
    );
  });
});
