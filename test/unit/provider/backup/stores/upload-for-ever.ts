import type { S3Setting } from "../../../../../provider/model/backup-settings";
import { openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { contentOf } from "../support";

/** Uploads several parts of a snapshot, prints a line, and hangs. Reads credentials from the environment. */
async function uploadAndHang(setting: S3Setting): Promise<void> {
  const store = await openS3Store(setting, { clock: systemClock });
  const content = async function* () {
    yield* contentOf(60_000_000);
    process.stdout.write("sent\n");
    await systemClock.sleep(600_000);
  };
  await store.write("demo-7-20261123T013000Z.snapshot", content(), {});
}

void uploadAndHang(JSON.parse(process.argv[2] ?? "") as S3Setting);
