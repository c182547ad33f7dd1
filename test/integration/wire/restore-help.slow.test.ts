import { restoreHelpSuite } from "./suites/restore-help";
import { wirePairs } from "./wire-cluster";

restoreHelpSuite(wirePairs["1.12"]);
restoreHelpSuite(wirePairs["1.13"]);
// talosctl 1.15 cannot be built from Go modules, and a restore must work with an older client anyway.
restoreHelpSuite({
  client: "1.13.0",
  talos: "1.15.0",
  kubernetes: { from: "1.37.0", to: "1.37.0" },
});
