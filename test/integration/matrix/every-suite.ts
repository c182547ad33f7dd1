import { backupsSuite } from "../wire/suites/backups";
import { inspectionsSuite } from "../wire/suites/inspections";
import { kubernetesUpgradeSuite } from "../wire/suites/kubernetes-upgrades";
import { readingSuite } from "../wire/suites/reading";
import { refusalSuite } from "../wire/suites/refusals";
import { restartSuite } from "../wire/suites/restarts";
import { upgradeSuite } from "../wire/suites/upgrades";
import type { WirePair } from "../wire/wire-cluster";

/** All suites for one talosctl. Each talosctl has its own file, so that they run in parallel. */
export function everySuite(pair: WirePair, target: string): void {
  readingSuite(pair);
  refusalSuite(pair);
  restartSuite(pair);
  upgradeSuite({ ...pair, target });
  kubernetesUpgradeSuite(pair);
  inspectionsSuite(pair);
  backupsSuite(pair);
}
