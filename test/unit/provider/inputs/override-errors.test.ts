import assert from "node:assert/strict";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { unknownValue } from "../../../../provider/inputs/unknown-values";
import { inMemoryContext } from "../../../../provider/inputs/backup-directory";

const context = inMemoryContext;
const base = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1", talosconfigPath: "config" };
const parse = (given: object) => parseRequest({ ...base, ...given }, context);
const nodes = ["w-1"];
const schematicId = "a".repeat(64);
const many = (length: number, versions: number) =>
  Array.from({ length }, (_, index) => ({ nodes, talosVersion: `1.13.${index % versions}` }));

describe("the arguments overrides and nodeSelector", () => {
  for (const [title, given, properties] of [
    ["no selector", { overrides: [{ talosVersion: "1.13.4" }] }, ["overrides[0]"]],
    ["two selectors", { overrides: [{ nodes, nodeSelector: "a", schematicId }] }, ["overrides[0]"]],
    ["no setting", { overrides: [{ nodes }] }, ["overrides[0]"]],
    [
      "two images",
      { overrides: [{ nodes, schematicId, installerImage: "a/b" }] },
      ["overrides[0]"],
    ],
    ["no nodes", { overrides: [{ nodes: [], schematicId }] }, ["overrides[0].nodes"]],
    ["a lost entry", { overrides: [null, { nodes, schematicId }] }, ["overrides[0]"]],
    ["too many", { overrides: many(101, 1) }, ["overrides"]],
    ["too many versions", { overrides: many(6, 6) }, ["overrides"]],
    ["nodes with nodeSelector", { nodes, nodeSelector: "a=b" }, ["nodeSelector"]],
    [
      "several errors at once",
      {
        overrides: [
          { nodes, talosVersion: 1.13 },
          { nodeSelector: "a b", kubernetesVersion: "1.35.1", rebootMode: "default" },
        ],
      },
      ["overrides[0].talosVersion", "overrides[1].kubernetesVersion", "overrides[1].nodeSelector"],
    ],
  ] as const) {
    it(`refuses ${title}`, () => {
      const parsed = parse(given);
      assert.ok(parsed.kind === "invalid");
      assert.deepEqual(parsed.validationErrors.map(({ property }) => property).sort(), properties);
    });
  }

  it("accepts input at the limits", () => {
    assert.equal(parse({ overrides: many(100, 5) }).kind, "request");
  });

  it("waits for values that are not known yet", () => {
    const overrides = [{ nodes: unknownValue, talosVersion: unknownValue }, unknownValue];
    assert.equal(parse({ overrides }).kind, "unknown");
  });

  it("reads overrides as stack configuration stores them", () => {
    const schematic = { customization: { extraKernelArgs: ["quiet"] } };
    const parsed = parse({
      overrides: JSON.stringify([{ nodes: "a, b", talosVersion: "v1.13.4", schematic }]),
    });
    assert.ok(parsed.kind === "request");
    const [override] = parsed.request.overrides ?? [];
    assert.deepEqual([override?.nodes, override?.talosVersion], [["a", "b"], "1.13.4"]);
    assert.match(override?.schematicId ?? "", /^[0-9a-f]{64}$/);
  });
});
