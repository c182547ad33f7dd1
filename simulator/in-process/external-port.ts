import { parseImageReference } from "../../provider/model/images";
import { PortError } from "../../provider/ports";
import type { ImageFactory, ImageRegistry } from "../../provider/ports/images";
import type {
  External,
  ExternalCommand,
  ExternalRequest,
  ExternalCommandResult,
} from "../../provider/ports/external";
import { architecturesOf, isPublished } from "../cluster/factory/registry";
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
import { withPortErrors, type ProcessLifetime } from "./process-lifetime";

/** One round trip over the internet, in milliseconds. */
const latencyMs = 80;

/** The simulated image factory, under each of its host names. */
export function imageFactoryPort(sim: SimulatedCluster, lifetime: ProcessLifetime): ImageFactory {
  const request = async <T>(factory: string, respond: () => T): Promise<T> => {
    await lifetime.wait(latencyMs);
    if (isFactoryUnreachable(sim) || !factoryHosts(sim).has(factory)) {
      const message = `${factory} cannot be reached: request timed out`;
      throw new PortError({ kind: "unreachable", message });
    }
    return withPortErrors(respond);
  };
  return {
    schematic: (factory, id) => request(factory, () => schematicText(sim, id)),
    createSchematic: (factory, text) => request(factory, () => createSchematic(sim, text).id),
    versions: (factory) => request(factory, () => factoryVersions(sim)),
    brokenVersions: (factory) => request(factory, () => brokenVersions(sim)),
    extensions: (factory, talosVersion) =>
      request(factory, () => {
        if (factoryVersions(sim).includes(talosVersion))
          return officialExtensions(sim, talosVersion);
        throw new ClusterError("not-found", `version ${talosVersion} not found`);
      }),
  };
}

/** The simulated registries: the factory's, ghcr.io, registry.k8s.io and any other that the nodes pull from. */
export function imageRegistryPort(sim: SimulatedCluster, lifetime: ProcessLifetime): ImageRegistry {
  const exists = async (reference: string): Promise<boolean> => {
    await lifetime.wait(latencyMs);
    const image = parseImageReference(reference);
    const registry = image?.registry ?? "docker.io";
    if (isFactoryUnreachable(sim)) {
      const message = `${registry} cannot be reached: request timed out`;
      throw new PortError({ kind: "unreachable", message });
    }
    if (image?.tag === undefined) return false;
    return isPublished(sim, { repository: image.repository, tag: image.tag, registry });
  };
  return {
    exists,
    architectures: async (reference) =>
      (await exists(reference)) ? architecturesOf(reference) : undefined,
  };
}

/** Stubs for the user's external commands and servers. By default they succeed. */
export interface ExternalStubs {
  readonly run?: (program: ExternalCommand) => ExternalCommandResult | undefined;
  readonly send?: (request: ExternalRequest) => { readonly status: number; readonly text: string };
}

const runMs = 1_000;

const sendMs = 50;

export function externalPort(
  lifetime: Pick<ProcessLifetime, "wait">,
  stubs: ExternalStubs = {},
): External {
  return {
    run: async (program) => {
      // A command that has started takes effect even if the engine is killed meanwhile.
      const end = stubs.run?.(program) ?? { exitCode: 0, outcome: "it exited with code 0" };
      await lifetime.wait(runMs);
      return end;
    },
    problemWithProgram: () => Promise.resolve(undefined),
    send: async (request) => {
      await lifetime.wait(sendMs);
      return stubs.send?.(request) ?? { status: 200, text: "{}" };
    },
  };
}
