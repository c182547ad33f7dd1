import assert from "node:assert/strict";
import { StoreError } from "../../../../../provider/backup/ports";
import {
  sendRequest,
  explainFailure,
  type FailureFacts,
  failureFacts,
  RequestError,
} from "../../../../../provider/backup/stores/explain-s3-failure";
import { assertLike } from "../../../../support/assert-like";

const explain = (given: Partial<FailureFacts>) => {
  const { why, next } = explainFailure({
    name: "Error",
    status: undefined,
    code: "",
    action: undefined,
    region: undefined,
    isLock: false,
    ...given,
  });
  assert.match(next, /^[A-Z].*\.$/);
  assert.doesNotMatch(why, /\.$/);
  return why;
};

describe("explainFailure", () => {
  const cases: readonly (readonly [Partial<FailureFacts>, string])[] = [
    [{ name: "ExpiredToken", status: 400 }, "… credentials … expired"],
    [{ name: "CredentialsProviderError" }, "no credentials …"],
    [{ name: "InvalidAccessKeyId", status: 403 }, "… rejected … credentials (InvalidAccessKeyId)"],
    [{ name: "RequestTimeTooSkewed", status: 403 }, "… clocks …"],
    [{ name: "NoSuchBucket", status: 404 }, "… bucket … not exist"],
    [{ name: "NoSuchKey", status: 404 }, "… file … not exist"],
    [{ name: "InvalidObjectState", status: 403 }, "… storage class …"],
    [{ name: "PermanentRedirect", status: 301, region: "eu-west-1" }, "… region: eu-west-1"],
    [{ status: 301 }, "… region"],
    [{ name: "QuotaExceeded", status: 403 }, "… full"],
    [{ status: 507 }, "… full"],
    [{ name: "KMS.DisabledException", status: 400 }, "… key … (KMS.DisabledException)"],
    [{ name: "TimeoutError" }, "… timed out"],
    [{ code: "ENOTFOUND" }, "… resolved (ENOTFOUND)"],
    [{ code: "ECONNREFUSED" }, "… refused …"],
    [{ code: "ECONNRESET" }, "… reached (ECONNRESET)"],
    [{ code: "CERT_HAS_EXPIRED" }, "… certificate … (CERT_HAS_EXPIRED)"],
    [{ status: 403 }, "… denied"],
    [{ status: 403, action: "s3:GetObject" }, "… denied (s3:GetObject)"],
    [{ name: "SlowDown", status: 503 }, "… overloaded … (SlowDown) …"],
    [{ name: "MalformedXML", status: 400 }, "…: MalformedXML (HTTP 400)"],
    [{ code: "EMFILE" }, "…: EMFILE"],
  ];
  for (const [facts, why] of cases) {
    it(`explains ${JSON.stringify(facts)}`, () => {
      assertLike(explain(facts), why);
    });
  }
});

const facts = (message: string, fields: object) =>
  failureFacts(Object.assign(new Error(message), fields));

describe("failureFacts", () => {
  it("extracts the details of an S3 error response", () => {
    const message =
      "User: arn:aws:iam::1:user/ci is not authorized to perform: s3:PutObject on resource: x";
    const fields = { name: "AccessDenied", $metadata: { httpStatusCode: 403 } };
    assert.deepEqual(facts(message, fields), {
      name: "AccessDenied",
      status: 403,
      code: "",
      action: "s3:PutObject",
      region: undefined,
      isLock: false,
    });
  });

  it("extracts the network error code, also from the cause", () => {
    assert.equal(facts("connect", { code: "ECONNREFUSED" }).code, "ECONNREFUSED");
    const cause = Object.assign(new Error("dns"), { code: "ENOTFOUND" });
    assert.equal(facts("failed", { cause }).code, "ENOTFOUND");
    assert.equal(facts("failed", {}).status, undefined);
  });

  it("finds the bucket's region in a header, a field or the message", () => {
    const headers = { "x-amz-bucket-region": "eu-west-1" };
    assert.equal(facts("", { $response: { headers } }).region, "eu-west-1");
    assert.equal(facts("", { Region: "us-west-2" }).region, "us-west-2");
    const message = "the region 'eu-west-1' is wrong; expecting 'us-east-1'";
    assert.equal(facts(message, {}).region, "us-east-1");
    assert.equal(facts("", { Region: "no region at all" }).region, undefined);
  });

  it("detects an object lock from the message", () => {
    assert.equal(facts("Object is WORM protected and cannot be overwritten", {}).isLock, true);
    assert.equal(facts("object protected by object lock", {}).isLock, true);
    assert.equal(facts("Access Denied", {}).isLock, false);
  });

  it("drops values that are not identifiers, and accepts any thrown value", () => {
    assert.equal(facts("", { name: "a secret, repeated" }).name, "an unknown error");
    assert.equal(failureFacts("text").name, "an unknown error");
    assert.equal(failureFacts(undefined).code, "");
    assert.equal(failureFacts({ code: "no key AKIA/quiet" }).code, "");
  });
});

describe("sendRequest", () => {
  it("returns the response, or explains the failure with its location", async () => {
    assert.equal(await sendRequest("s3://a", () => Promise.resolve("yes")), "yes");
    const error = Object.assign(new Error("secret words"), { code: "ECONNREFUSED" });
    await assert.rejects(
      sendRequest("s3://a", () => Promise.reject(error)),
      (thrown: unknown) => {
        assert.ok(thrown instanceof RequestError && thrown instanceof StoreError);
        assert.equal(thrown.cause, undefined);
        assertLike(thrown.message, "s3://a: … refused … endpoint …");
        assert.doesNotMatch(thrown.message, /secret/);
        return thrown.facts.code === "ECONNREFUSED";
      },
    );
  });

  it("rejects with the abort reason, and sends nothing once aborted", async () => {
    const controller = new AbortController();
    const stopped = sendRequest(
      "s3://a",
      () => {
        controller.abort(new Error("stopped"));
        return Promise.reject(new Error("AbortError"));
      },
      controller.signal,
    );
    await assert.rejects(stopped, /^Error: stopped$/);
    let isSent = false;
    const never = () => {
      isSent = true;
      return Promise.resolve();
    };
    await assert.rejects(sendRequest("s3://a", never, controller.signal), /^Error: stopped$/);
    assert.equal(isSent, false);
  });
});
