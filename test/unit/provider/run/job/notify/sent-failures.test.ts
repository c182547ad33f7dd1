import assert from "node:assert/strict";
import { subjectsOf, UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { timeOfDay } from "../../../../../../provider/ports";
import { deliverFailure } from "../../../../../../provider/run/job/notify/sent-failures";
import { startCluster } from "../../../../simulator/in-process/start-cluster";

const webhook = { kind: "webhook", url: "https://chat.example/hook" } as const;

function receiver() {
  const { clock } = startCluster().ports;
  const store = { text: "" };
  const sent = {
    read: () => Promise.resolve(store.text),
    write: (text: string) => Promise.resolve(void (store.text = text)),
  };
  const isSent = async (error: UpgradeError): Promise<boolean> => {
    let hasArrived = false;
    const send = () => {
      hasArrived = true;
      return Promise.resolve({ status: 200, text: "" });
    };
    const ports = { clock, external: { send }, reporter: { warn: assert.fail } };
    await deliverFailure(ports as unknown as Parameters<typeof deliverFailure>[0], [webhook], {
      notification: { moment: "refused", cluster: "demo", summary: "", error: error.message },
      identity: [error.code, ...subjectsOf(error)],
      sent,
    });
    return hasArrived;
  };
  return { store, isSent, now: timeOfDay(clock) };
}

const blocked = (node: string, reason: string): UpgradeError =>
  new UpgradeError("DRAIN_BLOCKED", { values: { node, reason, after: "5 min", remedy: "" } });

const failing = (failingChecks: string): UpgradeError =>
  new UpgradeError("HEALTH_CHECK_CLOSED", { values: { before: "", checks: "", failingChecks } });

describe("deliverFailure", () => {
  it("does not repeat a failure whose wording has changed", async () => {
    const { isSent } = receiver();
    assert.equal(await isSent(blocked("w-1", "the PDB allows nothing")), true);
    assert.equal(await isSent(blocked("w-1", "no eviction is allowed")), false);
  });

  it("sends the same code for another node or health check", async () => {
    const { isSent } = receiver();
    for (const error of [blocked("w-1", ""), blocked("w-2", ""), failing("a"), failing("b")])
      assert.equal(await isSent(error), true);
  });

  it("keeps the digests that 0.4.0 has stored", async () => {
    const { store, isSent, now } = receiver();
    store.text = JSON.stringify({ "0123456789abcdef": now });
    assert.equal(await isSent(blocked("w-1", "")), true);
    assert.equal(await isSent(blocked("w-1", "")), false);
    assert.equal((JSON.parse(store.text) as Record<string, number>)["0123456789abcdef"], now);
  });
});
