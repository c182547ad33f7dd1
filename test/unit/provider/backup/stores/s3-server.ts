import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { CreateBucketCommand, S3Client } from "@aws-sdk/client-s3";
import type { S3Setting } from "../../../../../provider/model/backup-settings";
import { freePorts } from "../../../../../simulator/processes/real-process";
import { findVersitygw } from "../../../../../scripts/find-tools";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** A real S3 server on this host, with its own directory and credentials. */
export interface S3Server {
  readonly endpoint: string;
  readonly credentials: Credentials;
  /** For operations that stores do not offer, such as creating buckets. */
  readonly client: S3Client;
  /** Creates a bucket with a unique name, and returns the setting of a store in it. */
  newBucket(options?: {
    readonly withLocks?: boolean;
    readonly prefix?: string;
  }): Promise<S3Setting>;
  close(): Promise<void>;
}

/** Starts versitygw, which stores its objects in a new subdirectory of `directory`. */
export async function startS3Server(directory = tmpdir(), host = "127.0.0.1"): Promise<S3Server> {
  const binary = await findVersitygw();
  const root = await mkdtemp(join(directory, "s3-server-"));
  for (const name of ["objects", "versions"]) await mkdir(join(root, name));
  const [port = 0] = await freePorts(1);
  const credentials = {
    accessKeyId: randomBytes(8).toString("hex"),
    secretAccessKey: randomBytes(16).toString("hex"),
  };
  const process = spawn(
    binary,
    [
      ...["--port", `${host}:${port.toString()}`, "--quiet"],
      ...["posix", "--versioning-dir", join(root, "versions"), join(root, "objects")],
    ],
    {
      stdio: "ignore",
      env: {
        ROOT_ACCESS_KEY: credentials.accessKeyId,
        ROOT_SECRET_KEY: credentials.secretAccessKey,
      },
    },
  );
  const exit = once(process, "exit");
  await untilListening(host, port);
  const endpoint = `http://${host}:${port.toString()}`;
  const client = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials });
  return {
    endpoint,
    credentials,
    client,
    newBucket: async ({ withLocks = false, prefix = "clusters/demo" } = {}) => {
      const bucket = `bucket-${randomBytes(6).toString("hex")}`;
      const input = { Bucket: bucket, ObjectLockEnabledForBucket: withLocks };
      await client.send(new CreateBucketCommand(input));
      return settingOf({ bucket, prefix, endpoint });
    },
    close: async () => {
      client.destroy();
      process.kill();
      await exit;
      await rm(root, { recursive: true });
    },
  };
}

export function settingOf(changed: Partial<S3Setting> & { readonly endpoint: string }): S3Setting {
  return {
    kind: "s3",
    bucket: "backups",
    prefix: "clusters/demo",
    region: "us-east-1",
    pathStyle: true,
    serverSideEncryption: { kind: "none" },
    ...changed,
  };
}

async function untilListening(host: string, port: number): Promise<void> {
  for (let tries = 0; tries < 2_400; tries++) {
    const socket = connect(port, host);
    const isOpen = await Promise.race([
      once(socket, "connect").then(() => true),
      once(socket, "error").then(() => false),
    ]).catch(() => false);
    socket.destroy();
    if (isOpen) return;
    await pause(50);
  }
  throw new Error(`the S3 server does not listen on port ${port.toString()} after 10 s`);
}
