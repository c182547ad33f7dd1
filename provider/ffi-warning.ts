/**
 * Loads `node:ffi` without its ExperimentalWarning. Call it before a dynamic provider is serialized: Pulumi's SDK then
 * loads every built-in module (v3.280.0 sdk/nodejs/runtime/closure/createClosure.ts), and every preview would print that
 * warning. Node.js emits it only once, while the module loads, so no other warning is lost.
 */
export function preloadFfi(): void {
  const { emitWarning } = process as { readonly emitWarning: typeof process.emitWarning };
  process.emitWarning = (warning, ...rest: readonly unknown[]) => {
    if (!String(warning).startsWith("FFI "))
      Reflect.apply(emitWarning, process, [warning, ...rest]);
  };
  try {
    process.getBuiltinModule("node:ffi");
  } finally {
    process.emitWarning = emitWarning;
  }
}
