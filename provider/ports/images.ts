import type { Version } from "../model/version";

/** An extension that a factory can build into an image of one Talos version. */
export interface FactoryExtension {
  /** Such as `siderolabs/iscsi-tools`. */
  readonly name: string;
}

/** A client for image factories. `factory` is a host, with its port where it has one. */
export interface ImageFactory {
  /** The customization in canonical YAML; undefined when the factory does not know the schematic. */
  schematic(factory: string, id: string): Promise<string | undefined>;
  /** Uploads a schematic and returns its ID. Does not change the cluster. */
  createSchematic(factory: string, canonicalYaml: string): Promise<string>;
  /** Talos versions that the factory can build. */
  versions(factory: string): Promise<readonly Version[]>;
  /** Talos versions that its operator has marked as broken. An older factory returns `versions` here too. */
  brokenVersions(factory: string): Promise<readonly Version[]>;
  extensions(factory: string, talosVersion: Version): Promise<readonly FactoryExtension[]>;
}

/** A client for container registries. */
export interface ImageRegistry {
  /** Whether the image exists. Throws PortError `unreachable` if the registry cannot be reached from here. */
  exists(reference: string): Promise<boolean>;
  /** Such as `arm64`, for Linux. Undefined if the image does not exist. Throws PortError if that cannot be determined. */
  architectures(reference: string): Promise<readonly string[] | undefined>;
}
