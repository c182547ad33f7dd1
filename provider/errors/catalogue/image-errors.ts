import { chain, configRemoveCommand, configSetCommand, placeholder, pulumiUp } from "../commands";
import { msg } from "../message";
import { optional } from "../error-entry";
import { introduceEntries } from "../allow-entries";

const example = "generic-image:<extension>@<version>";

/** Errors about installer images and the Image Factory. */
export const imageErrors = {
  EXTENSIONS_WOULD_BE_LOST: {
    title: "The upgrade would remove system extensions.",
    why: ({ node = "", runs = "", image = "", holds = "" }) =>
      `${node} runs: ${runs}. ${image} contains: ${holds}.`,
    next: ({
      lost = "them",
      merged = optional("officialExtensions: [<the new and the running extensions>]"),
      offer = introduceEntries([example], { action: "set this" }),
      line = msg`allow: ["${example}"]`,
    }) =>
      merged === ""
        ? msg`Set schematicId or schematic to one that has ${lost}, or installerImage to an image that has them. ${offer} ${line}`
        : msg`A schematic replaces the running one. To keep ${lost}, give it this list under customization.systemExtensions:\n  ${merged}\n${offer} ${line}`,
  },
  INSTALLER_IMAGE_WRONG: {
    title: "The installer image cannot be used.",
    why: ({ image = "", problem = "" }) => `${image}: ${problem}.`,
    next: ({ cause = optional(), right = optional("<registry>/<path>:v<talosVersion>") }) => {
      if (cause === "digest-alone") {
        return msg`Add its tag: installerImage: "${right}" with ${configSetCommand("installerImage", right)}. Or omit the digest.`;
      }
      return cause === "digest"
        ? `Set installerImage: "${right}", followed by the digest of that image.`
        : msg`Set installerImage: "${right}" with ${configSetCommand("installerImage", right)}.`;
    },
  },
  INSTALLER_UNKNOWN: {
    title: "Cannot find a signed installer image for Secure Boot.",
    why: ({ node = "" }) =>
      `${node} runs an image signed for Secure Boot. It has no Image Factory schematic, and its machine configuration names no signed image. Public images are not signed.`,
    next: ({ to = "<talosVersion>" }) =>
      msg`Set installerImage: "…" to your signed image for v${to}, or set schematicId: "…". For all nodes: ${configSetCommand("installerImage", placeholder("image"))}`,
  },
  INSTALLER_UNSIGNED: {
    title: "The installer image would not boot with Secure Boot.",
    why: ({ node = "", image = "" }) =>
      `${node} boots with Secure Boot, but ${image} is not signed: the node would not boot again.`,
    next: () =>
      msg`Set installerImage to the signed image (in the Image Factory: <platform>-installer-secureboot/<schematic>). Or remove it, so that each node keeps its own image: ${configRemoveCommand("installerImage")}.`,
  },
  SCHEMATIC_NOT_POSTED: {
    title: "The Image Factory did not accept the schematic.",
    why: ({ factory = "", reason = "" }) => `${factory}: ${reason}.`,
    next: ({ factory = "<factory>" }) =>
      msg`Try: curl -i https://${factory}/versions. Make the factory reachable from this machine, or upload the schematic manually, then run ${pulumiUp}.`,
  },
  SCHEMATIC_ID_DIFFERS: {
    title: "The Image Factory computed a different schematic ID.",
    why: ({ factory = "", theirs = "", ours = "" }) =>
      `${factory} returned ${theirs}, but the preview showed ${ours}. The images would differ.`,
    next: ({ theirs = "<id>" }) =>
      msg`Set schematicId: "${theirs}" instead of schematic: ${chain([configRemoveCommand("schematic"), configSetCommand("schematicId", theirs)])}. Also report this: the factory has changed how it serializes schematics.`,
  },
};
