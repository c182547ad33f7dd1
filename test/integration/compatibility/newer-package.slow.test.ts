import { releaseCommits } from "./build-release";
import { newerPackageTests } from "./newer-package";

// `npm run test:matrix` has the releases in between.
describe("upgrading from the oldest and the latest release", () => {
  newerPackageTests([releaseCommits[0], ...releaseCommits.slice(-1)]);
});
