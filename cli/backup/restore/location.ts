import { basename, dirname } from "node:path";
import type { Flag, ParsedArguments, Positional } from "../../command-line/command";
import type { ValidationError } from "../../../provider/inputs/validation-error";
import type { StoreSetting } from "../../../provider/model/backup-settings";
import { resolvePath } from "../../../provider/model/home-directory";

/** Where a snapshot is stored. */
export type BackupLocation =
  /** `path` is absolute. */
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "s3"; readonly bucket: string; readonly key: string }
  | { readonly kind: "web"; readonly url: string };

/** Bucket options that the AWS configuration does not provide. */
export interface BucketAccess {
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly pathStyle: boolean;
}

/** Returns undefined for a URL without a file name. */
export function parseLocation(text: string, directory: string): BackupLocation | undefined {
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined) return { kind: "file", path: resolvePath(directory, text) };
  if (scheme === "https" || scheme === "http") return parseWeb(text);
  const object = /^s3:\/\/([^/?#]+)\/([^?#]*[^/?#])$/i.exec(text);
  if (object === null) return undefined;
  return { kind: "s3", bucket: object[1] ?? "", key: object[2] ?? "" };
}

/** Parses a directory or `s3://bucket/prefix`. Returns undefined for other URLs. */
export function parseStore(
  text: string,
  { directory, ...access }: BucketAccess & { readonly directory: string },
): StoreSetting | undefined {
  const bucket = /^s3:\/\/([^/?#]+)(?:\/([^?#]*))?$/i.exec(text);
  if (bucket === null)
    return /^[a-z][a-z0-9+.-]*:\/\//i.test(text)
      ? undefined
      : { kind: "folder", directory: resolvePath(directory, text) };
  const prefix = (bucket[2] ?? "").replace(/^\/+|\/+$/g, "");
  const serverSideEncryption = { kind: "none" } as const;
  return { kind: "s3", bucket: bucket[1] ?? "", prefix, ...access, serverSideEncryption };
}

/** Rejects a URL with credentials, because it would be printed. */
function parseWeb(text: string): BackupLocation | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || url.username !== "" || url.password !== "") return undefined;
  return basename(url.pathname) === "" ? undefined : { kind: "web", url: text };
}

/** The file name, without directories. */
export function nameAt(location: BackupLocation): string {
  switch (location.kind) {
    case "file":
      return basename(location.path);
    case "s3":
      return basename(location.key);
    case "web":
      return basename(new URL(location.url).pathname);
  }
}

/** For messages. Omits a URL's query string, which may contain a signature. */
export function textOf(location: BackupLocation): string {
  switch (location.kind) {
    case "file":
      return location.path;
    case "s3":
      return `s3://${location.bucket}/${location.key}`;
    case "web":
      return location.url.replace(/[?#].*$/s, "");
  }
}

/** The store that contains the snapshot and its manifest. */
export function storeAround(
  location: Exclude<BackupLocation, { readonly kind: "web" }>,
  access: BucketAccess,
): StoreSetting {
  switch (location.kind) {
    case "file":
      return { kind: "folder", directory: dirname(location.path) };
    case "s3": {
      const parent = dirname(location.key);
      const prefix = parent === "." ? "" : parent;
      const { bucket } = location;
      return { kind: "s3", bucket, prefix, ...access, serverSideEncryption: { kind: "none" } };
    }
  }
}

export const snapshotPositional: Positional = {
  name: "file",
  description: "snapshot: a path, s3://bucket/key, or https://…",
};

export const bucketFlags: Readonly<Record<string, Flag>> = {
  endpoint: {
    kind: "text",
    value: "url",
    description: "URL of an S3-compatible server; default: AWS",
  },
  region: {
    kind: "text",
    description: "region of the bucket; default: from the AWS configuration",
  },
  "path-style": { kind: "switch", description: "use path-style URLs for the bucket" },
};

export function bucketAccess({ texts, switches }: ParsedArguments): BucketAccess {
  const [endpoint, region] = ["endpoint", "region"].map((name) => texts.get(name));
  return { endpoint, region, pathStyle: switches.has("path-style") };
}

type ReadLocation =
  | { readonly kind: "location"; readonly location: BackupLocation }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** Parses a command's positional argument. */
export function readLocation(
  given: string | undefined,
  directory: string,
  property = "the snapshot",
): ReadLocation {
  if (given === undefined || given === "") {
    const reason = "is missing: pass its path or URL, as shown by list-backups";
    return { kind: "invalid", validationErrors: [{ property, reason }] };
  }
  const location = parseLocation(given, directory);
  if (location !== undefined) return { kind: "location", location };
  const reason =
    "is not a file location: pass a path, s3://bucket/key, or https://… without credentials";
  return { kind: "invalid", validationErrors: [{ property, reason }] };
}
