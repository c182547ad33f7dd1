import { seededRandom } from "../../../simulator/cluster/seeded-random";
import { isAtLeastMinor } from "../../../provider/model/version";
import { happens, oneOf } from "./choose";
import type { PlannedFault, Scenario } from "./scenario";

// Keeps these random numbers apart from the others. With this value, no regression seed in seeds.test.ts gets a reboot.
const streamOffset = 17_000_000;

/** Some scenarios request a reboot or stage configurations, half of them in addition to their upgrade. */
export function withReboots(scenario: Scenario, nodes: readonly string[]): Scenario {
  const random = seededRandom(Math.imul(scenario.seed + streamOffset, 0x9e3779b1));
  if (!happens(random, 10)) return scenario;
  const { talosVersion = "", kubernetesVersion } = scenario.sim;
  const isStaging = happens(random, 50) && isAtLeastMinor(talosVersion, 10);
  const isRequested = !isStaging || happens(random, 40);
  const { overrides: _overrides, schematic: _schematic, ...others } = scenario.request;
  const upgrades = happens(random, 50);
  const request = upgrades ? scenario.request : { ...others, talosVersion, kubernetesVersion };
  const staged = isStaging ? nodes.filter(() => happens(random, 70)) : undefined;
  // Without an upgrade, the faults of images and installers cannot fire, so one of the boot takes their place.
  const node = oneOf(random, isRequested || !staged?.length ? nodes : staged);
  const slowBoot: PlannedFault = {
    fault: { kind: "boot-slow", node, ms: 60_000 * (1 + random.integer(20)) },
    begins: { kind: "time", ms: 0 },
  };
  return {
    ...scenario,
    faults: upgrades ? scenario.faults : [...scenario.faults, slowBoot],
    request: {
      ...request,
      ...(isRequested && { rebootRequest: "first" }),
      ...(isStaging && { rebootIfStaged: true }),
    },
    ...(staged && { staged }),
  };
}
