import { releaseCommits } from "../compatibility/build-release";
import { newerPackageTests } from "../compatibility/newer-package";

describe("matrix: upgrading from the releases between the oldest and the latest", () => {
  newerPackageTests(releaseCommits.slice(1, -1));
});
