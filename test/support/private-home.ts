import { join } from "node:path";
import { tempDirectory } from "./temp-directory";

// Mocha loads this before the specs, so that no backup or key of a test reaches the directories of the user.
const home = tempDirectory();
process.env["XDG_STATE_HOME"] = join(home, "state");
process.env["XDG_CONFIG_HOME"] = join(home, "config");
