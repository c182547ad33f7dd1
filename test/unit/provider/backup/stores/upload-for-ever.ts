import type { S3Setting } from "../../../../../provider/backup/settings";
import { openS3Store } from "../../../../../provider/backup/stores/s3-store";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { contentOf } from "../support";

/** Sends more than one part of a snapshot, says so, and then waits for ever. Takes credentials from the environment. */
async function uploadForEver(setting: S3Setting): Promise<void> {
  const store = await openS3Store(setting, { clock: systemClock });
  const content = async function* () {
    yield* contentOf(60_000_000);
    process.stdout.write("sent\n");
    await systemClock.sleep(600_000);
  };
  await store.write("demo-7-20261123T013000Z.snapshot", content(), {});
}

void uploadForEver(JSON.parse(process.argv[2] ?? "") as S3Setting);
