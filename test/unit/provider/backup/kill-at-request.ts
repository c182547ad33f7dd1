import type { BackupPorts } from "../../../../provider/ports";
import type { S3Setting } from "../../../../provider/backup/settings";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { openS3Store } from "../../../../provider/backup/stores/s3-store";
import { s3Limits } from "../../../../provider/backup/stores/open-bucket";
import { type Degradation, startHostileProxy } from "./stores/hostile-proxy";
import type { S3Server } from "./stores/s3-server";
import { killable, type Killable } from "./kill-points";

/**
 * The same ports, whose process ends at one of its requests to S3: at an even number before the request arrives, at an
 * odd one before its answer does. Nothing that it sends afterwards arrives.
 */
export async function killableAtRequest(
  ports: BackupPorts,
  killAt: number,
  server: S3Server,
): Promise<Killable> {
  const points: string[] = [];
  const dying = killable(ports, Number.POSITIVE_INFINITY);
  const proxy = await startHostileProxy(server, ({ method, url }): Degradation | undefined => {
    if (points.length > killAt) return { kind: "silence" };
    const what = `${method} ${url.replace(/^[^?]*\//, "").slice(0, 60)}`;
    points.push(`before ${what}`, `after ${what}`);
    if (points.length <= killAt) return undefined;
    dying.kill();
    return { kind: killAt % 2 === 0 ? "silence" : "lost" };
  });
  const open = (setting: S3Setting) =>
    openS3Store(
      { ...setting, endpoint: proxy.endpoint },
      { credentials: server.credentials, clock: systemClock, limits: { ...s3Limits, attempts: 1 } },
    );
  const { backupStores } = dying.ports;
  return {
    ...dying,
    points,
    bury: async () => {
      await proxy.close();
      await dying.bury();
    },
    ports: {
      ...dying.ports,
      backupStores: {
        ...backupStores,
        open: (setting) => (setting.kind === "s3" ? open(setting) : backupStores.open(setting)),
      },
    },
  };
}
