import { configSetCommand } from "../config-command";
import type { ErrorEntry } from "../error-entry";

const unknownNode = "a node";

/** Installer images, and the factories that make them. */
export const imageErrors = {
  EXTENSIONS_WOULD_BE_LOST: {
    title: "The upgrade would lose system extensions.",
    why: ({ node = unknownNode, runs = "some", image = "the new image", holds = "none" }) =>
      `${node} runs: ${runs}. ${image} holds: ${holds}.`,
    next: ({ lost = "them", line = 'allow: ["generic-image"]' }) =>
      `Set schematicId or schematic to one that has ${lost}, or installerImage to an image that has them. To drop them, write: ${line}`,
    blame: "operator",
  },
  INSTALLER_IMAGE_WRONG: {
    title: "The installer image cannot be used.",
    why: ({ image = "", problem = "it is not an image reference" }) => `${image}: ${problem}.`,
    next: ({ cause = "", right = "<registry>/<path>:v<talosVersion>" }) => {
      if (cause === "digest-alone") {
        return `Add its tag: installerImage: "${right}" (${configSetCommand("installerImage", right)}). Or leave the digest out.`;
      }
      return cause === "digest"
        ? `Write installerImage: "${right}", followed by the digest of that image.`
        : `Write installerImage: "${right}" (${configSetCommand("installerImage", right)}).`;
    },
    blame: "operator",
  },
  INSTALLER_UNKNOWN: {
    title: "Cannot find a signed installer image for Secure Boot.",
    why: ({ node = unknownNode }) =>
      `${node} runs an image signed for Secure Boot. It has no image-factory schematic, and its machine configuration names no signed image. Public images are not signed.`,
    next: ({ to = "<talosVersion>" }) =>
      `Write installerImage: "…" with your signed image for v${to}, or schematicId: "…". In the stack: pulumi config set installerImage <image>`,
    blame: "operator",
  },
  INSTALLER_UNSIGNED: {
    title: "The installer image would not boot with Secure Boot.",
    why: ({ node = unknownNode, image = "installerImage" }) =>
      `${node} boots with Secure Boot, but ${image} is not signed: the node would not boot again.`,
    next: () =>
      "Set installerImage to the signed image, at a factory <platform>-installer-secureboot/<schematic>. Or leave it out (pulumi config rm installerImage): each node then keeps its own.",
    blame: "operator",
  },
  SCHEMATIC_NOT_POSTED: {
    title: "The image factory did not accept the schematic.",
    why: ({ factory = "the factory", reason = "it does not answer" }) => `${factory}: ${reason}.`,
    next: ({ factory = "<factory>" }) =>
      `Try: curl -i https://${factory}/versions. Make the factory reachable from this machine, or post the schematic by hand, then run pulumi up again.`,
    blame: "operator",
  },
  SCHEMATIC_ID_DIFFERS: {
    title: "The image factory computes another id for the schematic.",
    why: ({ factory = "the factory", theirs = "another", ours = "ours" }) =>
      `${factory} says ${theirs}, but the preview showed ${ours}. The images would differ.`,
    next: ({ theirs = "<id>" }) =>
      `Write schematicId: "${theirs}" instead of schematic (pulumi config rm schematic && ${configSetCommand("schematicId", theirs)}), and report this: the factory now writes schematics differently.`,
    blame: "us",
  },
} as const satisfies Record<string, ErrorEntry>;
