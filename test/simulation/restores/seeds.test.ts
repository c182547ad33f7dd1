import assert from "node:assert/strict";
import type { RestorePorts } from "../../../cli/backup/recover/restore";
import { PortError } from "../../../provider/ports";
import { ephemeralOf } from "../../../simulator/cluster/node/ephemeral";
import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { sample } from "../../support/sample";
import { names, restorableCluster } from "./simulated-restore";

const minute = 60_000;

/**
 * Draws a cluster that needs a restore, and an operator who runs the script until etcd is restored, with the variables
 * that it prints. Runs are killed at any step, and the connection drops requests and responses.
 */
async function simulate(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = <Value>(...values: readonly Value[]) =>
    values[random.integer(values.length)] as Value;
  const talosVersion = pick("1.12.6", "1.13.0", "1.13.0", "1.14.0", "1.15.0");
  const hasEtcdVolume = talosVersion >= "1.14" && pick(true, false);
  const at = restorableCluster({ talosVersion, hasEtcdVolume, controlPlanes: pick(1, 3, 3, 5) });
  const fates = at.nodes.map(() => pick("intact", "damaged", "empty", "off"));
  const withFate = (fate: string) => at.nodes.filter((_node, index) => fates[index] === fate);
  // Off first: a node that is emptied while the others have a quorum joins them again.
  await at.turnOff(withFate("off").filter((node) => node !== at.nodes[0]));
  at.damage(withFate("damaged"));
  await at.empty(withFate("empty"));
  const obstructed = at.nodes.filter(() => random.integer(4) === 0);
  for (const node of obstructed) ephemeralOf(node).availableBytes = 0;
  const before = at.withVolume();
  const dropRate = pick(0, 0, 10);
  const isDropped = () => random.integer(100) < dropRate;

  let variables: Record<string, string> = { ABSENT_ARE_GONE: "yes" };
  const history: string[] = [];
  for (let runs = 0; !history.includes("bootstrap") || runs === 0; runs += 1) {
    assert.ok(runs < 12, `it does not finish: ${history.join(", ")}`);
    let steps = runs < 3 ? random.integer(25) : Infinity;
    const { code, message, actions } = await at.run({
      variables,
      wrap: (ports) => withDrops(ports, isDropped),
      killsAt: () => (steps -= 1) < 0,
    });
    history.push(...actions.map((action) => action.replace(/^(bootstrap).*/, "$1")), code);
    const [, assignments] = /^ {2}(.*=.*) sh recover.sh$/m.exec(message) ?? [];
    if (assignments !== undefined)
      variables = Object.fromEntries(assignments.split(" ").map((each) => each.split("=")));
    await at.pass(pick(0, 5_000, 10 * minute));
  }

  await at.assertRestored();
  const mayLose = hasEtcdVolume ? [] : names(talosVersion < "1.13" ? at.nodes : obstructed);
  const lost = before.filter((name) => !at.withVolume().includes(name));
  const unjustified = lost.filter(
    (name) => !mayLose.includes(name) || !variables["WIPE_EPHEMERAL"]?.includes(name),
  );
  assert.deepEqual(unjustified, [], history.join(", "));
}

/** A dropped command may or may not have had its effect. */
function withDrops({ talos, talosctl }: RestorePorts, isDropped: () => boolean) {
  const silence = { exitCode: undefined, signal: "SIGKILL", timedOut: true, durationMs: 1 };
  const lossy =
    <Given extends unknown[], Result>(call: (...given: Given) => Promise<Result>) =>
    async (...given: Given) => {
      const result = isDropped() ? undefined : await call(...given);
      return result === undefined || isDropped() ? { ...silence, stdout: "", stderr: "" } : result;
    };
  const error = new PortError({ kind: "unreachable", message: "request timed out" });
  return {
    talos: {
      ...talos,
      services: (node: string) => (isDropped() ? Promise.reject(error) : talos.services(node)),
    },
    talosctl: {
      ...talosctl,
      debug: lossy(talosctl.debug),
      wipe: lossy(talosctl.wipe),
      reboot: lossy(talosctl.reboot),
      bootstrap: lossy(talosctl.bootstrap),
    },
  };
}

describe("seeded restores", () => {
  const seeds = Array.from({ length: 400 }, (_, index) => index + 1);
  for (const seed of sample(40, seeds))
    it(`restore etcd, and wipe only the nodes that allow nothing else, with seed ${seed}`, () =>
      simulate(seed));
});
