/** A value that survives JSON serialization, as the Pulumi engine requires. */
export type WireValue =
  null | boolean | number | string | readonly WireValue[] | { readonly [key: string]: WireValue };

/**
 * A deep copy that is safe to pass to the Pulumi engine. Undefined properties are omitted. Throws TypeError with the
 * property path for anything JSON cannot represent: functions, symbols, bigint, NaN, Infinity, class instances,
 * undefined array items and circular references.
 */
export function toWire(value: unknown): WireValue {
  return copy(value, "", []);
}

function copy(value: unknown, path: string, ancestors: readonly object[]): WireValue {
  switch (typeof value) {
    case "string":
    case "boolean":
      return value;
    case "number":
      if (!Number.isFinite(value)) return refuse(path, String(value));
      return value;
    case "object":
      return value === null ? null : copyObject(value, path, ancestors);
    default:
      return refuse(path, typeof value);
  }
}

function copyObject(value: object, path: string, ancestors: readonly object[]): WireValue {
  if (ancestors.includes(value)) return refuse(path, "circular reference");
  const here = [...ancestors, value];
  if (Array.isArray(value)) {
    return Array.from(value, (item, index) => copy(item, `${path}[${String(index)}]`, here));
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    return refuse(path, value.constructor.name);
  }
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(
    entries.map(([key, item]) => [key, copy(item, path === "" ? key : `${path}.${key}`, here)]),
  );
}

function refuse(path: string, what: string): never {
  throw new TypeError(
    `${path === "" ? "the value" : path} is a ${what}, which cannot be sent to the Pulumi engine`,
  );
}
