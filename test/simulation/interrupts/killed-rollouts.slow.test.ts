import { killedRolloutTests } from "./killed-rollouts";

describe("kill -9 at some events of the manifests and their rollback", () => {
  killedRolloutTests(3);
});
