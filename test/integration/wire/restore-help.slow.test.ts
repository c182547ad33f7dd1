import { restoreHelpSuite } from "./suites/restore-help";
import { wirePairs } from "./wire-cluster";

restoreHelpSuite(wirePairs["1.12"]);
restoreHelpSuite(wirePairs["1.13"]);
