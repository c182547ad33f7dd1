import assert from "node:assert/strict";
import { readPendingServices } from "../../../../provider/ports/pending-services";
import { PortError } from "../../../../provider/ports";
import { buildService } from "../verify/fixtures";

describe("readPendingServices", () => {
  it("lists the services that are neither healthy, finished nor skipped", async () => {
    const stopped = ["Waiting", "Failed", "Finished", "Skipped"].map((state) =>
      buildService({ id: state, state, running: false }),
    );
    const all = [buildService({}), buildService({ id: "etcd", healthy: false }), ...stopped];
    const pending = await readPendingServices({ services: () => Promise.resolve(all) }, "10.5.0.2");
    assert.deepEqual(
      pending.map(({ id }) => id),
      ["etcd", "Waiting", "Failed"],
    );
  });

  it("is empty if the node does not list its services", async () => {
    const services = () => Promise.reject(new PortError({ kind: "not-permitted", message: "no" }));
    assert.deepEqual(await readPendingServices({ services }, "10.5.0.2"), []);
  });
});
