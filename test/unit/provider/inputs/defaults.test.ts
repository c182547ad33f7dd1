import assert from "node:assert/strict";
import {
  defaultBackupDirectory,
  defaultBackupVerification,
  defaultDrain,
  defaultOnUnreachable,
  defaultTimeouts,
  defaultUpgradeType,
  defaultWorkersParallel,
} from "../../../../provider/inputs/defaults";
import { parseRequest } from "../../../../provider/inputs/parse-request";
import { inputContext, minimalInputs } from "./minimal-inputs";

describe("defaults", () => {
  it("apply to a request with only versions and credentials", () => {
    const parsed = parseRequest(minimalInputs, inputContext);
    assert.equal(parsed.kind, "request");
    const { request } = parsed;
    assert.deepEqual(request.timeouts, defaultTimeouts);
    assert.deepEqual(request.drain, defaultDrain);
    assert.deepEqual(request.workersParallel, defaultWorkersParallel);
    assert.equal(request.upgradeType, defaultUpgradeType);
    assert.equal(request.onUnreachable, defaultOnUnreachable);
    assert.ok(request.backupDirectory.endsWith(`/${defaultBackupDirectory}`));
    assert.equal(request.backupVerification, defaultBackupVerification);
    assert.deepEqual(request.allow, []);
  });
});
