import { join } from "node:path";
import type { UserDirectories } from "../../provider/model/home-directory";

/** The user's directories below a home directory of the test. */
export function userDirectoriesIn(home: string): UserDirectories {
  return { state: join(home, "state"), configuration: join(home, "config") };
}
