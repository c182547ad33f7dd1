import assert from "node:assert/strict";
import { checkReleases } from "../../../../../provider/adapters/image-factory/check-releases";
import { renderScreen } from "../../../../../provider/errors/screen";
import { parseRequest } from "../../../../../provider/inputs/parse-request";
import type { Properties } from "../../../../../provider/lifecycle/engine/properties";
import { vanillaSchematic } from "../../../../../provider/model/images";
import type { Node } from "../../../../../provider/model/node";
import { readExtensions } from "../../../../../provider/observe/build-node";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { PortError } from "../../../../../provider/ports";
import type { ImageFactory, ImageRegistry } from "../../../../../provider/ports/images";
import { withSettings } from "../../../../simulation/runner/config-commands";
import { pastedSettings } from "../../../../support/paste";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { builtImage } from "./release-query";
import { inMemoryContext } from "../../../../../provider/inputs/backup-directory";

const stock = "ghcr.io/siderolabs/installer";
const [plain, pi, piWithIscsi, withIscsi, unreadable] = ["a", "b", "c", "d", "e"].map((digit) =>
  digit.repeat(64),
) as [string, string, string, string, string];
const overlay = "overlay: { image: siderolabs/sbc-raspberrypi, name: rpi_generic }\n";
const iscsi =
  "customization: { systemExtensions: { officialExtensions: [siderolabs/iscsi-tools] } }";
const schematics = new Map([
  [plain, "customization: {}"],
  [vanillaSchematic, "customization: {}"],
  [pi, overlay],
  [piWithIscsi, overlay + iscsi],
  [withIscsi, iscsi],
]);

const factory = {
  versions: () => Promise.resolve(["1.13.9"]),
  brokenVersions: () => Promise.resolve([]),
  extensions: () => Promise.resolve([{ name: "siderolabs/iscsi-tools" }]),
  schematic: (_host: string, id: string) =>
    schematics.has(id)
      ? Promise.resolve(schematics.get(id))
      : Promise.reject(new PortError({ kind: "not-permitted", message: "it needs a login" })),
} as unknown as ImageFactory;

interface Machine {
  readonly arch: "amd64" | "arm64";
  readonly runs?: string;
  readonly configured?: string;
  readonly extensions?: readonly string[];
  readonly platform?: string;
}

function nodeOf(
  node: Node,
  { arch, runs, configured, extensions = [], platform = "metal" }: Machine,
): Node {
  const image =
    configured ?? (runs === undefined ? `${stock}:v1.13.4` : builtImage(runs, "1.13.4"));
  return {
    ...node,
    platform,
    labels: { "kubernetes.io/arch": arch },
    schematic: runs === undefined ? undefined : { id: runs, factory: "factory.talos.dev" },
    extensions: readExtensions(extensions.map((name) => ({ name, version: "1", author: "" }))),
    install: { ...node.install, image },
  };
}

/** The refusals and the findings that are no notes, and the image of each role. */
async function preview(
  [controlPlane, worker = controlPlane]: readonly [Machine, Machine?],
  settings: Properties,
  exists: ImageRegistry["exists"] = () => Promise.resolve(true),
) {
  const versions = { talosVersion: "1.13.4", kubernetesVersion: "1.35.1" };
  const built = buildSnapshot(versions);
  const nodes = built.nodes.map((node) =>
    nodeOf(node, node.role === "worker" ? worker : controlPlane),
  );
  const snapshot = { ...built, nodes };
  const parsed = parseRequest(
    { ...versions, talosVersion: "1.13.9", talosconfig: "none", ...settings },
    inMemoryContext,
  );
  assert.ok(parsed.kind === "request", JSON.stringify(parsed));
  const { request } = parsed;
  const planned = makePlan(snapshot, request);
  const registry = { exists } as ImageRegistry;
  const all = await checkReleases({ plan: planned.plan, request, snapshot }, { factory, registry });
  const problems = [
    ...(planned.kind === "refused" ? planned.refusals : []),
    ...all
      .filter(({ severity }) => severity !== "note")
      .map(({ code, remedy }) => ({ code, message: remedy })),
  ];
  const images = planned.plan.changes.flatMap((change) => ("image" in change ? change.image : []));
  return {
    all,
    codes: [...new Set(problems.map(({ code }) => code))],
    advice: problems.map(({ message }) => renderScreen(message, undefined)).join("\n"),
    images: [images[0], images.at(-1)],
  };
}

describe("the image of a node", () => {
  const server = { arch: "amd64", runs: plain } as const;
  const board = { arch: "arm64", runs: pi } as const;
  const imagerBoard = { arch: "arm64" } as const;
  const edited = { ...server, configured: builtImage(withIscsi, "1.13.4") };
  // prettier-ignore
  const rows: readonly [string, readonly [Machine, Machine?], Properties, ...codes: string[]][] = [
    ["boards keep their overlay", [board], { schematicId: piWithIscsi }],
    ["a server gets an overlay", [server, board], { schematicId: piWithIscsi }, "overlay-wrong-architecture"],
    ["a server without a schematic gets an overlay", [{ arch: "amd64" }], { schematicId: pi }, "overlay-wrong-architecture"],
    ["a server loses an overlay", [{ ...server, runs: pi }], { schematicId: plain }],
    ["a board loses its overlay to the stock installer", [board], { installerImage: stock }, "overlay-lost"],
    ["a board gets an installer of unknown content", [board], { installerImage: "example.org/own" }, "schematics-not-compared"],
    ["a server gets such an installer", [server], { installerImage: "example.org/own" }],
    ["the new schematic needs a login", [board], { schematicId: unreadable }, "schematics-not-compared"],
    ["the running schematic needs a login", [{ ...board, runs: unreadable }], { schematicId: plain }, "schematics-not-compared"],
    ["a board without a schematic gets the stock installer", [imagerBoard], {}, "overlay-unknown"],
    ["such a board gets its owner's installer", [{ ...imagerBoard, configured: "example.org/pi:v1.13.4" }], {}],
    ["an arm64 cloud machine gets the stock installer", [{ ...imagerBoard, platform: "aws" }], {}],
    ["a server gets the stock installer", [{ arch: "amd64" }], {}],
    ["the configuration names another schematic", [edited], {}, "configured-schematic-ignored"],
    ["the arguments name that schematic too", [edited], { schematicId: withIscsi }],
    ["the configuration names the schematic that is replaced", [server], { schematicId: withIscsi }],
    ["the image has an embedded configuration", [{ ...server, extensions: ["embedded-config"] }], { schematicId: withIscsi }],
  ];
  for (const [title, machines, settings, ...codes] of rows)
    it(`${title}: ${codes.join() || "no finding"}`, async () => {
      assert.deepEqual((await preview(machines, settings)).codes, codes);
    });

  const storage = { ...server, runs: withIscsi, extensions: ["iscsi-tools"] };
  // prettier-ignore
  const remedies: readonly [string, readonly [Machine, Machine], Properties, schematics: string[]][] = [
    ["overlay-lost", [server, board], { schematicId: withIscsi }, [withIscsi, pi]],
    ["overlay-wrong-architecture", [server, board], { schematicId: piWithIscsi }, [plain, piWithIscsi]],
    ["extensions-lost", [{ ...server, runs: vanillaSchematic }, storage], { schematicId: plain }, [plain, withIscsi]],
    ["EXTENSIONS_WOULD_BE_LOST", [server, storage], { schematicId: vanillaSchematic }, [vanillaSchematic, withIscsi]],
    ["configured-schematic-ignored", [server, edited], {}, [plain, withIscsi]],
  ];
  for (const [code, machines, settings, expected] of remedies)
    it(`the printed overrides for ${code} change only the nodes that it names`, async () => {
      const { codes, advice } = await preview(machines, settings);
      assert.deepEqual(codes, [code]);
      const overrides = [...pastedSettings(advice)].filter(([path]) => path !== "allow");
      const after = await preview(machines, withSettings(settings, overrides));
      assert.deepEqual(after.codes, []);
      assert.deepEqual(
        after.images,
        expected.map((id) => builtImage(id, "1.13.9")),
      );
    });

  it("is not called unreachable while its factory responds", async () => {
    const message = "factory.talos.dev cannot be reached: request timed out";
    const building = () => Promise.reject(new PortError({ kind: "unreachable", message }));
    const { all } = await preview([server], {}, building);
    assert.deepEqual(
      all.map(({ code }) => code),
      ["image-unknown"],
    );
    assert.doesNotMatch(JSON.stringify(all), /cannot be reached/);
  });
});
