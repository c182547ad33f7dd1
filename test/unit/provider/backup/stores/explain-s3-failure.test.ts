import assert from "node:assert/strict";
import { StoreError } from "../../../../../provider/backup/ports";
import {
  ask,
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
      "the store does not know the credentials (InvalidAccessKeyId)",
    ],
    [
      { name: "RequestTimeTooSkewed", status: 403 },
      "the clocks of this machine and of the store differ too much",
    ],
    [{ name: "NoSuchBucket", status: 404 }, "there is no such bucket"],
    [{ name: "NoSuchKey", status: 404 }, "the file is not there"],
    [
      { name: "InvalidObjectState", status: 403 },
      "the file is in an archive, from which it must be restored first",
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
    [{ name: "TimeoutError" }, "the store did not answer in time"],
    [{ code: "ENOTFOUND" }, "the store's host has no address here (ENOTFOUND)"],
    [{ code: "ECONNREFUSED" }, "nothing listens at the store's address"],
    [{ code: "ECONNRESET" }, "the store cannot be reached (ECONNRESET)"],
    [{ code: "CERT_HAS_EXPIRED" }, "the store's certificate is not trusted (CERT_HAS_EXPIRED)"],
    [{ status: 403 }, "access is denied"],
    [{ status: 403, action: "s3:GetObject" }, "access is denied (s3:GetObject)"],
    [
      { name: "SlowDown", status: 503 },
      "the store is overloaded or broken (SlowDown), and stayed so",
    ],
    [{ name: "MalformedXML", status: 400 }, "the request failed: MalformedXML (HTTP 400)"],
    [{ code: "EMFILE" }, "the request failed: EMFILE"],
  ];
  for (const [facts, why] of cases) {
    it(`says that ${why}`, () => {
      assert.equal(explain(facts), why);
    });
  }
});

const facts = (message: string, fields: object) =>
  failureFacts(Object.assign(new Error(message), fields));

describe("failureFacts", () => {
  it("reads what an answer of S3 says", () => {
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

  it("reads why no answer came, also from the error below", () => {
    assert.equal(facts("connect", { code: "ECONNREFUSED" }).code, "ECONNREFUSED");
    const cause = Object.assign(new Error("dns"), { code: "ENOTFOUND" });
    assert.equal(facts("failed", { cause }).code, "ENOTFOUND");
    assert.equal(facts("failed", {}).status, undefined);
  });

  it("finds the bucket's region wherever a store tells it", () => {
    const headers = { "x-amz-bucket-region": "eu-west-1" };
    assert.equal(facts("", { $response: { headers } }).region, "eu-west-1");
    assert.equal(facts("", { Region: "us-west-2" }).region, "us-west-2");
    const words = "the region 'eu-west-1' is wrong; expecting 'us-east-1'";
    assert.equal(facts(words, {}).region, "us-east-1");
    assert.equal(facts("", { Region: "no region at all" }).region, undefined);
  });

  it("knows a lock by the store's words", () => {
    assert.equal(facts("Object is WORM protected and cannot be overwritten", {}).isLock, true);
    assert.equal(facts("object protected by object lock", {}).isLock, true);
    assert.equal(facts("Access Denied", {}).isLock, false);
  });

  it("keeps nothing else of a name, and takes whatever is thrown", () => {
    assert.equal(facts("", { name: "a secret, repeated" }).name, "an unknown error");
    assert.equal(failureFacts("text").name, "an unknown error");
    assert.equal(failureFacts(undefined).code, "");
    assert.equal(failureFacts({ code: "no key AKIA/quiet" }).code, "");
  });
});

describe("ask", () => {
  it("gives the answer, or tells the failure in words at its place", async () => {
    assert.equal(await ask("s3://a", () => Promise.resolve("yes")), "yes");
    const error = Object.assign(new Error("secret words"), { code: "ECONNREFUSED" });
    await assert.rejects(
      ask("s3://a", () => Promise.reject(error)),
      (told: unknown) => {
        assert.ok(told instanceof RequestError && told instanceof StoreError);
        assert.equal(told.cause, undefined);
        assert.equal(
          told.message,
          "s3://a: nothing listens at the store's address. Correct the endpoint, or start the store.",
        );
        return told.facts.code === "ECONNREFUSED";
      },
    );
  });

  it("asks nothing once it is aborted, and tells the reason whatever the request made of it", async () => {
    const controller = new AbortController();
    const stopped = ask(
      "s3://a",
      () => {
        controller.abort(new Error("stopped"));
        return Promise.reject(new Error("AbortError"));
      },
      controller.signal,
    );
    await assert.rejects(stopped, /^Error: stopped$/);
    let isAsked = false;
    const never = () => {
      isAsked = true;
      return Promise.resolve();
    };
    await assert.rejects(ask("s3://a", never, controller.signal), /^Error: stopped$/);
    assert.equal(isAsked, false);
  });
});
