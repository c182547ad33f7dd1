import type { Properties } from "../../../provider/lifecycle/engine/properties";

/** The entries of `allow`, without a version that the request names. Parsed independently of the code under test. */
export function allowedEntries(request: Properties): readonly string[] {
  const overrides = (request["overrides"] ?? []) as readonly Properties[];
  const requested = [request, ...overrides].flatMap(({ talosVersion, kubernetesVersion }) =>
    [talosVersion, kubernetesVersion].map((version) => String(version).replace(/^v/, "")),
  );
  return ((request["allow"] ?? []) as readonly string[]).map((entry) => {
    const [bare = "", version = ""] = entry.split("@");
    return requested.includes(version) ? bare : entry;
  });
}
