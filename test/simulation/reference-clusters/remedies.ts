import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { communityInstaller } from "../../../simulator/cluster/add-ons/boards";
import { setConfigurationValue } from "../../../simulator/cluster/machine-configuration/set-value";
import { setCiliumManifest } from "../../../simulator/cluster/add-ons/cilium";
import { actAs } from "../../../simulator/cluster/record";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import { withConfigCommands } from "../runner/config-commands";
import type { Reason } from "../runner/pulumi";

const kinds: Readonly<Record<string, string>> = {
  "clusters.postgresql.cnpg.io": "Cluster",
  "settings.longhorn.io": "Setting",
  validatingwebhookconfiguration: "ValidatingWebhookConfiguration",
};

const kubectlPatch =
  /kubectl patch (\S+) (\S+)(?: (?:-n|--namespace) (\S+))?(?: --type merge)? -p '([^']+)'/;

/** Does what a blocker prints, as a user who pastes its command. Returns the request after that. */
export function applyRemedy(
  sim: SimulatedCluster,
  request: Properties,
  { code, text }: Reason,
): Properties {
  const [, resource = "", name = "", namespace, patch] = kubectlPatch.exec(text) ?? [];
  if (patch !== undefined) {
    const live = sim.kubernetes.get(kinds[resource] ?? resource, namespace, name);
    assert.ok(live, `the remedy names ${resource} ${name}, which does not exist`);
    actAs(sim, "operator", () =>
      sim.kubernetes.update(merged(live, JSON.parse(patch)) as typeof live),
    );
    return request;
  }
  // This remedy is an edit of the machine configuration, to the version that the blocker names.
  const live = code === "manifest-downgrade" ? /cilium v?(\S+) →/.exec(text)?.[1] : undefined;
  if (live !== undefined) {
    setCiliumManifest(sim, live);
    return request;
  }
  // The cluster does not reveal where a custom build is published, so the user fills that in.
  const [, address] = /talosctl (?:patch|edit) machineconfig -n ([\d.]*\d)/.exec(text) ?? [];
  const [, image] = /(?:"image":"|installer\.image to )([^"\s]+)/.exec(text) ?? [];
  if (address !== undefined && image !== undefined) {
    const node =
      [...sim.nodes.values()].find((each) => each.address === address) ?? assert.fail(text);
    const installer = image.replace("<registry>/<repository>", communityInstaller);
    setConfigurationValue(node, ["machine", "install", "image"], installer);
    return request;
  }
  assert.match(text, /pulumi config set/);
  return withConfigCommands(request, text);
}

/** Objects are merged by key, and lists by the `name` of their items, as a strategic merge patch does for webhooks. */
function merged(live: unknown, patch: unknown): unknown {
  if (Array.isArray(live) && Array.isArray(patch)) {
    const items = patch as readonly Properties[];
    return (live as readonly Properties[]).map((item) =>
      merged(item, items.find(({ name }) => name === item["name"]) ?? {}),
    );
  }
  if (!(patch instanceof Object) || !(live instanceof Object)) return patch;
  const changes = Object.entries(patch).map(([key, value]) => [
    key,
    merged((live as Properties)[key], value),
  ]);
  return { ...live, ...Object.fromEntries(changes) } as unknown;
}
