import { isFields } from "./fields";

/** The steps of a path such as `talos.clients[0]["admin.yaml"]`, in the syntax of Pulumi's property paths. */
export function parseOutputPath(path: string): readonly string[] {
  const steps = path.matchAll(/\["([^"]*)"\]|[^.[\]]+/g);
  return Array.from(steps, ([plain, quoted]) => quoted ?? plain);
}

/** The value at a path in a stack's outputs. An output whose name is the whole path takes precedence. */
export function outputAt(outputs: Readonly<Record<string, unknown>>, path: string): unknown {
  return outputs[path] ?? parseOutputPath(path).reduce(memberOf, outputs);
}

function memberOf(value: unknown, step: string): unknown {
  if (Array.isArray(value)) return value[Number(step)];
  return isFields(value) && Object.hasOwn(value, step) ? value[step] : undefined;
}
