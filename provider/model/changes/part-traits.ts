import { runsImage } from "../images";
import type { Node } from "../node";
import type { NodeChange, Part, PartOf, PatchPart } from "./parts";
import { patchStateOn } from "./kubernetes-images";

/** What can be said of a part without a request. */
interface PartTraits<Own extends Part> {
  /**
   * How a run applies and reverts it:
   *
   * - `boot-entry`: an installer writes it, and a reboot starts it. `talosctl rollback` reverts it.
   * - `staged`: a reboot activates it. The run stages the previous configuration to revert it.
   * - `patch`: the run sets images in the machine configuration, in either direction. See `PatchTraits`.
   */
  readonly mechanism: Own extends PatchPart ? "patch" : "boot-entry" | "staged";
  readonly isRunningOn: (part: Own, node: Node) => boolean;
  /** Such as `Talos 1.13.4`. */
  readonly describe: (part: Own) => string;
  /** What a rollback returns to. */
  readonly describePrevious: (part: Own) => string;
}

const traits: { readonly [Kind in Part["kind"]]: PartTraits<PartOf<Kind>> } = {
  system: {
    mechanism: "boot-entry",
    isRunningOn: ({ image }, node) => runsImage(node, image),
    describe: ({ to }) => `Talos ${to}`,
    describePrevious: ({ from, to }) => (from === to ? "its previous image" : `Talos ${from}`),
  },
  configuration: {
    mechanism: "staged",
    isRunningOn: ({ from }, node) => node.configurationDigest !== from,
    describe: ({ fields }) => `its new machine configuration (${fields})`,
    describePrevious: ({ fields }) =>
      `its machine configuration from before the change of ${fields}`,
  },
  kubelet: {
    mechanism: "patch",
    isRunningOn: (part, node) => patchStateOn(part, node) === "applied",
    describe: ({ to }) => `kubelet ${to}`,
    describePrevious: ({ from }) => `kubelet ${from}`,
  },
  "control-plane": {
    mechanism: "patch",
    isRunningOn: (part, node) => patchStateOn(part, node) === "applied",
    describe: ({ to }) => `the control plane of Kubernetes ${to}`,
    describePrevious: ({ from, previousTags }) =>
      "kube-apiserver" in previousTags
        ? `the control plane of Kubernetes ${from}`
        : `${Object.keys(previousTags).join(" and ")} ${from}`,
  },
};

function traitsOf<Kind extends Part["kind"]>(kind: Kind): PartTraits<PartOf<Kind>> {
  return traits[kind];
}

/** Whether the node runs the main part. A plain reboot leaves nothing to recognize. */
export function isRunningOn([main]: NodeChange, node: Node): boolean {
  return main !== undefined && traitsOf(main.kind).isRunningOn(main, node);
}

/** Whether the node boots from another entry once the change is applied, and again once it is reverted. */
export function changesBootEntry(parts: NodeChange): boolean {
  return parts.some(({ kind }) => traits[kind].mechanism === "boot-entry");
}

/** Such as `Talos 1.13.4 with its new machine configuration (machine.sysctls)`. */
export function describeParts(parts: NodeChange): string {
  return parts.map((part) => traitsOf(part.kind).describe(part)).join(" with ");
}

/** Such as `Talos 1.13.0 and its machine configuration from before the change of machine.sysctls`. */
export function describePrevious(parts: NodeChange): string {
  return parts.map((part) => traitsOf(part.kind).describePrevious(part)).join(" and ");
}
