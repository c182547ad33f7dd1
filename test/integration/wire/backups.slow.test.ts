import { backupsSuite } from "./suites/backups";
import { wirePairs } from "./wire-cluster";

backupsSuite(wirePairs["1.12"]);
backupsSuite(wirePairs["1.13"]);
