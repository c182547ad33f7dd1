import { basename, dirname } from "node:path";
import type { Flag, Given, Positional } from "../../command-line/command";
import type { ValidationError } from "../../../provider/inputs/validation-error";
import type { StoreSetting } from "../../../provider/backup/settings";
import { resolvePath } from "../../../provider/model/home-directory";

/** Where a snapshot lies. */
export type BackupLocation =
  /** By its absolute path. */
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "s3"; readonly bucket: string; readonly key: string }
  /** On any web server. */
  | { readonly kind: "web"; readonly url: string };

/** What the AWS settings do not tell about a bucket. */
export interface BucketAccess {
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly pathStyle: boolean;
}

/** Undefined for a URL that names no file. */
export function parseLocation(text: string, directory: string): BackupLocation | undefined {
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined) return { kind: "file", path: resolvePath(directory, text) };
  if (scheme === "https" || scheme === "http") return parseWeb(text);
  const object = /^s3:\/\/([^/?#]+)\/([^?#]*[^/?#])$/i.exec(text);
  if (object === null) return undefined;
  return { kind: "s3", bucket: object[1] ?? "", key: object[2] ?? "" };
}

/** Reads a folder or `s3://bucket/prefix`; undefined for other URLs. */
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

/** Undefined for a URL with a password, which would be printed. */
function parseWeb(text: string): BackupLocation | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || url.username !== "" || url.password !== "") return undefined;
  return basename(url.pathname) === "" ? undefined : { kind: "web", url: text };
}

/** Without folders. */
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

/** For messages: without a URL's query, which may be a signature. */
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

/** The store that has the snapshot and its manifest. */
export function storeAround(
  location: Exclude<BackupLocation, { readonly kind: "web" }>,
  access: BucketAccess,
): StoreSetting {
  switch (location.kind) {
    case "file":
      return { kind: "folder", directory: dirname(location.path) };
    case "s3": {
      const folder = dirname(location.key);
      const prefix = folder === "." ? "" : folder;
      const { bucket } = location;
      return { kind: "s3", bucket, prefix, ...access, serverSideEncryption: { kind: "none" } };
    }
  }
}

export const snapshotPositional: Positional = {
  name: "file",
  means: "snapshot: a path, s3://bucket/key, or https://…",
};

export const bucketFlags: Readonly<Record<string, Flag>> = {
  endpoint: { kind: "text", means: "URL of a server that speaks S3; default: AWS" },
  region: { kind: "text", means: "region of the bucket; default: from the AWS settings" },
  "path-style": { kind: "switch", means: "put the bucket in the path, not in the host name" },
};

export function bucketAccess({ texts, switches }: Given): BucketAccess {
  const [endpoint, region] = ["endpoint", "region"].map((name) => texts.get(name));
  return { endpoint, region, pathStyle: switches.has("path-style") };
}

type ReadLocation =
  | { readonly kind: "location"; readonly location: BackupLocation }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

/** Reads the argument of a command. */
export function readLocation(given: string | undefined, directory: string): ReadLocation {
  if (given === undefined || given === "") {
    const reason = "is missing: write its path or URL; list-backups shows them";
    return { kind: "invalid", validationErrors: [{ property: "the snapshot", reason }] };
  }
  const location = parseLocation(given, directory);
  if (location !== undefined) return { kind: "location", location };
  const reason =
    "is not a file: write a path, s3://bucket/key, or https://… without a password in it";
  return { kind: "invalid", validationErrors: [{ property: "the snapshot", reason }] };
}
