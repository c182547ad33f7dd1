import {
  ListMultipartUploadsCommand,
  ListObjectsV2Command,
  type S3Client,
} from "@aws-sdk/client-s3";
import type { S3Setting } from "../../../../../provider/model/backup-settings";
import type { BackupStore } from "../../../../../provider/backup/ports";
import { openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { type S3Server, startS3Server } from "./s3-server";

/** Stores on a real S3 server that runs for the duration of a suite. */
export interface RealS3 {
  readonly server: () => S3Server;
  /** Opens a store with the server's credentials, optionally with a fixed clock. */
  readonly open: (setting: S3Setting, now?: number) => Promise<BackupStore>;
  readonly keysIn: (setting: S3Setting) => Promise<readonly string[]>;
  /** Keys of unfinished uploads. */
  readonly uploadsIn: (setting: S3Setting) => Promise<readonly string[]>;
}

/** Call it inside `describe`. */
export function useRealS3(): RealS3 {
  let server: S3Server;
  before(async () => {
    server = await startS3Server();
  });
  after(() => server.close());
  return {
    server: () => server,
    open: (setting, now) =>
      openS3Store(setting, {
        credentials: server.credentials,
        clock:
          now === undefined
            ? systemClock
            : { ...systemClock, now: () => now, timeOfDay: () => now },
      }),
    keysIn: (setting) => keysIn(server.client, setting),
    uploadsIn: (setting) => uploadsIn(server.client, setting),
  };
}

async function keysIn(client: S3Client, { bucket }: S3Setting): Promise<readonly string[]> {
  const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: bucket }));
  return Contents.map(({ Key = "" }) => Key);
}

async function uploadsIn(client: S3Client, { bucket }: S3Setting): Promise<readonly string[]> {
  const { Uploads = [] } = await client.send(new ListMultipartUploadsCommand({ Bucket: bucket }));
  return Uploads.map(({ Key = "" }) => Key);
}
