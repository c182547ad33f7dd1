import { parseImageReference } from "../../provider/model/images";
import { PortError } from "../../provider/ports";
import type { ImageFactory, ImageRegistry } from "../../provider/ports/images";
import type {
  External,
  OutsideProgram,
  OutsideRequest,
  ProgramEnd,
} from "../../provider/ports/external";
import { isPublished } from "../cluster/factory/registry";
import { brokenVersions, factoryVersions } from "../cluster/factory/releases";
import {
  createSchematic,
  factoryHosts,
  officialExtensions,
  schematicText,
} from "../cluster/factory/schematics";
import { isFactoryUnreachable } from "../cluster/faults/install-faults";
import type { SimulatedCluster } from "../cluster/types";
import { ClusterError } from "../cluster/cluster-error";
import { inPortWords, type Lifeline } from "./lifeline";

/** One round trip over the internet, in milliseconds. */
const latencyMs = 80;

/** The world's image factory, under each of its hosts. */
export function imageFactoryPort(sim: SimulatedCluster, lifeline: Lifeline): ImageFactory {
  const ask = async <T>(factory: string, answer: () => T): Promise<T> => {
    await lifeline.wait(latencyMs);
    if (isFactoryUnreachable(sim) || !factoryHosts(sim).has(factory)) {
      const message = `${factory} cannot be reached: it does not answer in time`;
      throw new PortError({ kind: "unreachable", message });
    }
    return inPortWords(answer);
  };
  return {
    schematic: (factory, id) => ask(factory, () => schematicText(sim, id)),
    createSchematic: (factory, text) => ask(factory, () => createSchematic(sim, text).id),
    versions: (factory) => ask(factory, () => factoryVersions(sim)),
    brokenVersions: (factory) => ask(factory, () => brokenVersions(sim)),
    extensions: (factory, talosVersion) =>
      ask(factory, () => {
        if (factoryVersions(sim).includes(talosVersion))
          return officialExtensions(sim, talosVersion);
        throw new ClusterError("not-found", `version ${talosVersion} not found`);
      }),
  };
}

/** The world's registries: its factory's, ghcr.io, registry.k8s.io and what else its nodes pull from. */
export function imageRegistryPort(sim: SimulatedCluster, lifeline: Lifeline): ImageRegistry {
  return {
    exists: async (reference) => {
      await lifeline.wait(latencyMs);
      const image = parseImageReference(reference);
      const registry = image?.registry ?? "docker.io";
      if (isFactoryUnreachable(sim)) {
        const message = `${registry} cannot be reached: it does not answer in time`;
        throw new PortError({ kind: "unreachable", message });
      }
      if (image?.tag === undefined) return false;
      return isPublished(sim, { repository: image.repository, tag: image.tag, registry });
    },
  };
}

/** The user's own programs and servers. What is not given ends with success after a second. */
export interface OutsideSimulated {
  readonly run?: (program: OutsideProgram) => ProgramEnd | undefined;
  readonly send?: (request: OutsideRequest) => { readonly status: number; readonly text: string };
}

const runMs = 1_000;

const sendMs = 50;

export function outsidePort(
  lifeline: Pick<Lifeline, "wait">,
  sim: OutsideSimulated = {},
): External {
  return {
    run: async (program) => {
      // What has begun is done, also where we are killed meanwhile.
      const end = sim.run?.(program) ?? { exitCode: 0, outcome: "it exited with code 0" };
      await lifeline.wait(runMs);
      return end;
    },
    problemWithProgram: () => Promise.resolve(undefined),
    send: async (request) => {
      await lifeline.wait(sendMs);
      return sim.send?.(request) ?? { status: 200, text: "{}" };
    },
  };
}
