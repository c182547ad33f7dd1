import assert from "node:assert/strict";
import fc from "fast-check";
import {
  journalIn,
  kubernetesJournals,
  otherKeysIn,
  uidOf,
} from "../../../../../provider/adapters/kubernetes/kubernetes-journals";
import type { Journals } from "../../../../../provider/ports/leases";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import {
  type ApiResponse,
  type ApiRequest,
  type FakeApiServer,
  startApiServer,
  statusBody,
} from "./fake-api-server";

const key = { namespace: "kube-system", name: "upgrade-journal" };
const path = "/api/v1/namespaces/kube-system/configmaps/upgrade-journal";
const notFound: ApiResponse = { status: 404, body: statusBody(404, "not found") };

describe("kubernetesJournals", () => {
  let server: FakeApiServer;
  let journals: Journals;
  let respond: (request: ApiRequest) => ApiResponse;
  let requests: string[];
  before(async () => {
    server = await startApiServer((request) => {
      requests.push(`${request.method} ${request.path}`);
      return respond(request);
    });
    journals = kubernetesJournals(server.kubeconfig, { clock: systemClock });
  });
  beforeEach(() => {
    requests = [];
  });
  after(() => {
    server.stop();
  });
  const mapWith = (data: object): ApiResponse => ({
    status: 200,
    body: { kind: "ConfigMap", metadata: { ...key, uid: "u" }, data },
  });

  it("deletes the ConfigMap with a UID precondition", async () => {
    respond = () => mapWith({ "journal.json": "text" });
    await journals.remove(key);
    assert.deepEqual(requests, [`GET ${path}`, `DELETE ${path}`]);
    const { preconditions } = server.requests.at(-1)?.body as { preconditions: unknown };
    assert.deepEqual(preconditions, { uid: "u" });
  });

  it("removes only the journal key if the ConfigMap has other keys", async () => {
    respond = () => mapWith({ "journal.json": "text", theirs: "kept" });
    await journals.remove(key);
    assert.deepEqual(requests, [`GET ${path}`, `PATCH ${path}`]);
    const { data } = server.requests.at(-1)?.body as { data: unknown };
    assert.deepEqual(data, { "journal.json": null });
  });

  it("does nothing if the ConfigMap has no journal or does not exist", async () => {
    respond = () => mapWith({ theirs: "kept" });
    await journals.remove(key);
    respond = () => notFound;
    await journals.remove(key);
    assert.deepEqual(requests, [`GET ${path}`, `GET ${path}`]);
  });

  it("reports a forbidden delete", async () => {
    respond = ({ method }) =>
      method === "GET"
        ? mapWith({ "journal.json": "text" })
        : { status: 403, body: statusBody(403, "configmaps is forbidden") };
    await assert.rejects(journals.remove(key), {
      kind: "not-permitted",
      message: /delete ConfigMap kube-system\/upgrade-journal: .*forbidden/,
    });
  });
});

describe("journal ConfigMap parsing", () => {
  it("accepts any response", () => {
    fc.assert(
      fc.property(
        fc.record({ metadata: fc.anything(), data: fc.anything(), binaryData: fc.anything() }),
        (object) => {
          assert.ok(["string", "undefined"].includes(typeof journalIn(object)));
          assert.ok(["string", "undefined"].includes(typeof uidOf(object)));
          assert.ok(Array.isArray(otherKeysIn(object)));
        },
      ),
    );
  });
});
