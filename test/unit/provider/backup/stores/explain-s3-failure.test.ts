import assert from "node:assert/strict";
import { StoreError } from "../../../../../provider/backup/ports";
import {
  sendRequest,
  explainFailure,
  type FailureFacts,
  failureFacts,
  RequestError,
} from "../../../../../provider/backup/stores/explain-s3-failure";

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
    [{ name: "ExpiredToken", status: 400 }, "the credentials have expired"],
    [{ name: "CredentialsProviderError" }, "no credentials were found"],
    [
      { name: "InvalidAccessKeyId", status: 403 },
      "the store rejected the credentials (InvalidAccessKeyId)",
    ],
    [
      { name: "RequestTimeTooSkewed", status: 403 },
      "the clocks of this machine and of the store differ too much",
    ],
    [{ name: "NoSuchBucket", status: 404 }, "the bucket does not exist"],
    [{ name: "NoSuchKey", status: 404 }, "the file does not exist"],
    [
      { name: "InvalidObjectState", status: 403 },
      "the file is in an archive storage class and must be restored first",
    ],
    [
      { name: "PermanentRedirect", status: 301, region: "eu-west-1" },
      "the bucket is in another region: eu-west-1",
    ],
    [{ status: 301 }, "the bucket is in another region"],
    [{ name: "QuotaExceeded", status: 403 }, "the store is full"],
    [{ status: 507 }, "the store is full"],
    [
      { name: "KMS.DisabledException", status: 400 },
      "the key for encrypting backups cannot be used (KMS.DisabledException)",
    ],
    [{ name: "TimeoutError" }, "the request timed out"],
    [{ code: "ENOTFOUND" }, "the store's host name cannot be resolved (ENOTFOUND)"],
    [{ code: "ECONNREFUSED" }, "the store refused the connection"],
    [{ code: "ECONNRESET" }, "the store cannot be reached (ECONNRESET)"],
    [{ code: "CERT_HAS_EXPIRED" }, "the store's certificate is not trusted (CERT_HAS_EXPIRED)"],
    [{ status: 403 }, "access is denied"],
    [{ status: 403, action: "s3:GetObject" }, "access is denied (s3:GetObject)"],
    [
      { name: "SlowDown", status: 503 },
      "the store is overloaded or unavailable (SlowDown), even after retries",
    ],
    [{ name: "MalformedXML", status: 400 }, "the request failed: MalformedXML (HTTP 400)"],
    [{ code: "EMFILE" }, "the request failed: EMFILE"],
  ];
  for (const [facts, why] of cases) {
    it(`explains that ${why}`, () => {
      assert.equal(explain(facts), why);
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
        assert.equal(
          thrown.message,
          "s3://a: the store refused the connection. Correct the endpoint, or start the store.",
        );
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
