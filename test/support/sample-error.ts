import type { ErrorCode } from "../../provider/errors/catalogue";
import { UpgradeError, type UpgradeErrorOptions } from "../../provider/errors/upgrade-error";

/** An UpgradeError with only the values that matter to a test. */
export function sampleError(code: ErrorCode, options: UpgradeErrorOptions = {}): UpgradeError {
  return Reflect.construct(UpgradeError, [code, options]) as UpgradeError;
}
