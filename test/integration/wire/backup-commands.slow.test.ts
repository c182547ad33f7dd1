import { backupCommandsSuite } from "./suites/backup-commands";
import { wirePairs } from "./wire-cluster";

backupCommandsSuite(wirePairs["1.12"]);
backupCommandsSuite(wirePairs["1.13"]);
