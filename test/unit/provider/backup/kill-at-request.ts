import type { BackupPorts } from "../../../../provider/ports";
import type { S3Setting } from "../../../../provider/model/backup-settings";
import { systemClock } from "../../../../provider/adapters/system/clock";
import { openS3Store } from "../../../../provider/backup/stores/s3-store";
import { s3Limits } from "../../../../provider/backup/stores/open-bucket";
import { type ProxyFault, startFaultProxy } from "./stores/fault-proxy";
import type { S3Server } from "./stores/s3-server";
import { killable, type Killable } from "./kill-points";

/**
 * Wraps the ports so that the process dies at one of its S3 requests: for an even `killAt` before the request arrives,
 * for an odd one before the response does. No later request arrives.
 */
export async function killableAtRequest(
  ports: BackupPorts,
  killAt: number,
  server: S3Server,
): Promise<Killable> {
  const points: string[] = [];
  const victim = killable(ports, Number.POSITIVE_INFINITY);
  const proxy = await startFaultProxy(server, ({ method, url }): ProxyFault | undefined => {
    if (points.length > killAt) return { kind: "silence" };
    const what = `${method} ${url.replace(/^[^?]*\//, "").slice(0, 60)}`;
    points.push(`before ${what}`, `after ${what}`);
    if (points.length <= killAt) return undefined;
    victim.kill();
    return { kind: killAt % 2 === 0 ? "silence" : "lost" };
  });
  const open = (setting: S3Setting) =>
    openS3Store(
      { ...setting, endpoint: proxy.endpoint },
      { credentials: server.credentials, clock: systemClock, limits: { ...s3Limits, attempts: 1 } },
    );
  const { backupStores } = victim.ports;
  return {
    ...victim,
    points,
    dispose: async () => {
      await proxy.close();
      await victim.dispose();
    },
    ports: {
      ...victim.ports,
      backupStores: {
        ...backupStores,
        open: (setting) => (setting.kind === "s3" ? open(setting) : backupStores.open(setting)),
      },
    },
  };
}
