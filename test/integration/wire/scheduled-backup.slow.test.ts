import { scheduledBackupSuite } from "./suites/scheduled-backup";
import { wirePairs } from "./wire-cluster";

scheduledBackupSuite(wirePairs["1.13"]);
