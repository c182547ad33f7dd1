import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { Reason } from "./pulumi";

/** Applies the advice in the errors, as an operator would. Changes only the settings that their text names. */
export function followAdvice(
  request: Properties,
  reasons: readonly Reason[],
  isCalm: boolean,
): Properties {
  const followed = reasons.reduce(followOne, withoutRetries(request));
  return isCalm ? followed : withoutRetries(followed);
}

/** Permission to retry a node that fell back is valid for one run only. */
export function withoutRetries(request: Properties): Properties {
  const allow = listOf(request["allow"]).filter((name) => !name.startsWith("retry-fallback:"));
  const { allow: _allow, ...others } = request;
  return allow.length === 0 ? others : { ...request, allow };
}

/** Removes the deadline and the maintenance windows. */
export function withoutDeadline(request: Properties): Properties {
  const { maintenanceWindows: _windows, ...others } = request;
  const { runSeconds: _runSeconds, ...timeouts } = (request["timeouts"] ?? {}) as Properties;
  return request["timeouts"] === undefined ? others : { ...others, timeouts };
}

function followOne(request: Properties, { text }: Reason): Properties {
  const allowed = namesIn(/allow: \[([^\]…]+)\]/.exec(text)?.[1]);
  const drainSetting = /drain\.(barePods) (?:to )?evict/.exec(text)?.[1];
  const forced = text.match(/(?<=")(?:force-drain|lose-data):[^"]+/g) ?? [];
  const retried = [...text.matchAll(/retry-(?:fallback|configuration):[\w.@-]*\w/g)].map(
    ([name]) => name,
  );
  const allow = [...new Set([...listOf(request["allow"]), ...allowed, ...forced, ...retried])];
  return {
    ...request,
    ...(allow.length === 0 ? {} : { allow }),
    ...(drainSetting === undefined
      ? {}
      : { drain: { ...(request["drain"] as Properties | undefined), [drainSetting]: "evict" } }),
  };
}

function namesIn(list: string | undefined): readonly string[] {
  return [...(list ?? "").matchAll(/"([^"]+)"/g)].map(([, name = ""]) => name);
}

function listOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? (value as readonly string[]) : [];
}
