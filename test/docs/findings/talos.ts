import { checkSchematicChanges } from "../../../provider/adapters/image-factory/check-schematic-changes";
import { ignoredSchematics } from "../../../provider/adapters/image-factory/configured-schematics";
import * as images from "../../../provider/adapters/image-factory/image-findings";
import type { PlannedImage } from "../../../provider/adapters/image-factory/planned-images";
import { checkProfileSchematic } from "../../../provider/lifecycle/connect/profile-file";
import * as patches from "../../../provider/lifecycle/engine/patch-findings";
import { generatorFindings } from "../../../provider/lifecycle/engine/profile-generators";
import type { Node } from "../../../provider/model/node";
import { outdatedProfileFindings } from "../../../provider/plan/outdated-profile";
import { nodeMoves } from "../../../provider/preflight/facts";
import { mebibyte } from "../../support/preflight-cluster";
import { fixedMatrix } from "../../support/releases";
import { buildNode, vanillaSchematicId } from "../../support/snapshot-builder";
import {
  plan,
  planOf,
  preflight,
  request,
  requestWith,
  type Samples,
  snapshot,
  unexpectedCall,
  withWorker,
  worker,
} from "./sample";

const factory = "factory.talos.dev";
const schematicId = "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245";
const target = `schematic ${images.shortId(schematicId)}`;
const updated = "2027-01-01";
const query = { plan, request, snapshot };

/** The image without extensions, for the first worker. */
function plannedImage(facts: Partial<Node> = {}): PlannedImage {
  return {
    image: `${factory}/metal-installer/${vanillaSchematicId}:v1.13.0`,
    version: "1.13.0",
    nodes: [buildNode({ role: "worker", number: 1 }, facts)],
    built: { schematic: vanillaSchematicId, factory },
  };
}

function installedFrom(image: string): PlannedImage {
  return plannedImage({ install: { image, extraKernelArgs: [], grubUseUkiCmdline: false } });
}

/** The node loses an extension and a kernel argument. */
async function changeSchematic() {
  const extensions = [{ name: "iscsi-tools", version: "v0.2.0" }];
  const image = plannedImage({ schematic: { id: schematicId, factory }, extensions });
  const value = "customization: { extraKernelArgs: [console=ttyS0] }";
  const queries = {
    schematic: () => Promise.resolve({ kind: "answer", value } as const),
    exists: unexpectedCall,
    versions: unexpectedCall,
    extensions: unexpectedCall,
  };
  return (await checkSchematicChanges([image], query, queries)).findings;
}

function withInstallerImage(facts: Partial<Node>) {
  const installerImage = `${factory}/metal-installer/${vanillaSchematicId}`;
  return preflight({ snapshot: withWorker(facts), request: requestWith({ installerImage }) });
}

function profileFile(text: string) {
  return { readText: () => Promise.resolve(text) };
}

function generator(profile: string, text: string) {
  const upgrade = { nodes: snapshot.nodes, plan: planOf({ talos: "1.14.1" }) };
  return generatorFindings({ ...upgrade, request: { ...request, profile } }, profileFile(text));
}

export const talosSamples: Samples = {
  "boot-entry-not-default": () => preflight({ bootedFromMenu: plannedImage().nodes }),
  "boot-partition-small": () =>
    preflight({ volumes: new Map([[worker, [{ label: "EFI", sizeBytes: 500 * mebibyte }]]]) }),
  "configured-schematic-ignored": () =>
    ignoredSchematics([installedFrom(`${factory}/metal-installer/${schematicId}:v1.12.0`)], query),
  "digest-dropped": () =>
    images.droppedDigests([installedFrom(`ghcr.io/siderolabs/installer@sha256:${schematicId}`)]),
  "extension-missing": () => [images.extensionMissing(plannedImage(), ["siderolabs/zfs"])],
  "extensions-lost": changeSchematic,
  "image-missing": () => [
    images.imageMissing({ ...plannedImage(), image: "registry.example.org/installer:v1.13.0" }),
  ],
  "image-unknown": () => [
    images.imagesUnknown("connection refused", ["registry.example.org/installer:v1.13.0"]),
  ],
  "kernel-arguments-dropped": changeSchematic,
  "other-platform": () => withInstallerImage({ platform: "hcloud" }),
  "overlay-lost": () => [
    images.overlayLost({ nodes: [worker], runs: "rpi_generic", target, next: undefined }),
  ],
  "overlay-unknown": () => [images.overlayUnknown([worker], target)],
  "overlay-wrong-architecture": () => [
    images.overlayMisplaced({
      nodes: [worker],
      target,
      overlay: "rpi_generic",
      architecture: "amd64",
    }),
  ],
  "profile-behind": () => {
    const kubelet = { from: "1.34.1", to: "1.35.1" };
    const changes = nodeMoves(plan).map((move) => ({ ...move, kubelet }));
    const hops = plan.hops.map((hop) => (hop.kind === "talos" ? { ...hop, changes } : hop));
    const request = { profile: "talconfig.yaml" };
    return outdatedProfileFindings({ plan: { ...plan, hops }, snapshot, request });
  },
  "profile-changes-layout": () =>
    generator("talconfig.yaml", "{ nodes: [{ ipAddress: 10.5.0.2 }], patches: [] }"),
  "profile-node-version-ignored": () =>
    generator("topf.yaml", `nodes: [{ host: ${worker}, talosVersion: 1.12.4 }]`),
  "profile-schematic-ignored": () =>
    checkProfileSchematic(
      { ...request, profile: "topf.yaml" },
      snapshot.nodes.slice(3),
      profileFile(`schematicId: ${schematicId}`),
    ),
  "release-data-outdated": () =>
    preflight({ plan: planOf({ talos: "1.13.99" }), matrix: { ...fixedMatrix, updated } }),
  "release-not-reviewed": () => {
    const talos = fixedMatrix.talos.map((minor) => ({
      ...minor,
      reviewedUpTo: `${minor.minor}.0`,
    }));
    return preflight({ plan: planOf({ talos: "1.13.4" }), matrix: { ...fixedMatrix, talos } });
  },
  "schematic-change": changeSchematic,
  "schematic-new": () => [images.schematicNew(factory, schematicId)],
  "schematic-unknown": () => [images.schematicUnknown(factory, schematicId)],
  "schematics-not-compared": () => [images.schematicsNotCompared([worker], target, "blocker")],
  "talos-patch-dropped": () => [
    patches.patchDropped({ version: "1.13.3", reason: "broken" }, "1.13.4"),
  ],
  "talos-patch-kept": () => [patches.patchKept("1.13.4", "1.13.9", "patches.json")],
  "talos-patch-newer": () => [images.patchNewer("1.13.4", "1.13.9")],
  "talos-patch-older": () => [patches.patchOlder("1.13.4", "1.13.9")],
  "talos-patches-bundled": () => [
    patches.patchesFromData(["1.13.9"], { updated, problem: undefined }),
  ],
  "talos-version-broken": () => [images.versionBroken(factory, "1.13.3", [])],
  "talos-version-missing": () => [images.versionMissing(factory, "1.13.99", [])],
  "unsigned-image": () => withInstallerImage({ bootedSigned: true }),
};
