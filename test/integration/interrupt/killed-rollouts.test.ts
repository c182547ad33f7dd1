import { killedRolloutTests } from "../../simulation/interrupts/killed-rollouts";

describe("interrupt: kill -9 at every event of the manifests and their rollback", () => {
  killedRolloutTests(Infinity);
});
