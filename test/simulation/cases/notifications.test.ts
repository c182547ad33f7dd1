import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import type { ExternalRequest } from "../../../provider/ports/external";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { talosconfig } from "../runner/fixture";
import { preview } from "../runner/pulumi";
import { simulatedStack } from "../simulated-stack";
import { versions, worker } from "./existing-stack";

const minute = 60_000;
const hour = 60 * minute;
const webhook = "https://chat.example/hook";
const upgrade = { talosVersion: "1.13.4" };
const silences = { alertmanager: "https://alerts.example", matchers: ["job=kubelet"] };
const urn = (stack: string): string => `urn:pulumi:${stack}::clusters::talos:Talos::cluster`;
const settings = {
  ...versions,
  // So that a PDB can block the drain.
  drain: { surge: false },
  hooks: { afterRun: [{ webhook }, { command: ["clean-up"] }] },
  __urn: urn("prod"),
  __run: { isPreview: false },
};

type Message = Pick<ExternalRequest, "headers"> & { at: number; body: Record<string, string> };

async function notifyingStack() {
  const messages: Message[] = [];
  const silenceChanges: { at: number; isActive: boolean }[] = [];
  const warnings: string[] = [];
  const receiver = { status: 200, commands: 0 };
  const send = ({ method, url, headers, body }: ExternalRequest) => {
    const at = stack.clock.now();
    if (url === webhook) messages.push({ at, headers, body: body as Message["body"] });
    else if (method !== "GET") silenceChanges.push({ at, isActive: method === "POST" });
    return { status: receiver.status, text: '{"silenceID":"1"}' };
  };
  const stack = simulatedStack(
    { ...versions, workers: 2, workloads: [] },
    {
      external: { send, run: () => void (receiver.commands += 1) },
      onLine: ({ kind, text }) => void (kind === "warn" && warnings.push(text)),
    },
  );
  const up = (request: Properties = {}) => stack.job({ ...settings, ...request });
  assert.equal((await up()).code, "done");
  return {
    ...stack,
    messages,
    warnings,
    receiver,
    up,
    moments: () => messages.map(({ body }) => body["moment"]),
    isSilenced: (time: number) => silenceChanges.findLast(({ at }) => at <= time)?.isActive,
    downAt: (name: string) =>
      stack.sim.log.find(({ action, node }) => action === "down" && node === name)?.at ?? NaN,
    block: () => injectDefect(stack.sim, { kind: "budget-without-disruptions", node: worker }),
    /** How many messages the job of an hour later sends. */
    nextJob: async (request?: Properties) => {
      const before = messages.length;
      await stack.wait(hour);
      await up(request);
      return messages.length - before;
    },
  };
}

type NotifyingStack = Awaited<ReturnType<typeof notifyingStack>>;

/** A stack whose upgrade has been refused, and reported, once. */
async function refusedStack(): Promise<NotifyingStack> {
  const stack = await notifyingStack();
  stack.block();
  assert.equal(await stack.nextJob(upgrade), 1);
  return stack;
}

describe("a refused pulumi up", () => {
  it("sends the stack and the whole error, unlike a preview, and runs no command", async () => {
    const { up, block, messages, receiver, settle, start, state } = await notifyingStack();
    block();
    const news = { ...settings, ...upgrade, talosconfig: await talosconfig() };
    await settle(preview(start(), state, { ...news, __run: { isPreview: true } }));
    assert.equal(messages.length, 0);
    const { code, text } = await up(upgrade);
    const { moment, stack, outcome, error } = messages[0]?.body ?? {};
    assert.deepEqual([moment, stack, outcome, error], ["refused", "prod", code, text]);
    assert.equal(receiver.commands, 0);
  });

  it("is not reported again by the next job", async () => {
    const { nextJob } = await refusedStack();
    assert.equal(await nextJob(upgrade), 0);
  });

  const reasonsToRepeat: Record<string, (stack: NotifyingStack) => Promise<unknown>> = {
    "a day": ({ wait }) => wait(24 * hour),
    "a job that succeeded": ({ nextJob }) => nextJob(),
  };
  for (const [reason, happen] of Object.entries(reasonsToRepeat))
    it(`is reported again after ${reason}`, async () => {
      const stack = await refusedStack();
      await happen(stack);
      assert.equal(await stack.nextJob(upgrade), 1);
    });

  const otherRequests = {
    "another version": { talosVersion: "1.13.3" },
    "another stack": { ...upgrade, __urn: urn("other") },
  };
  for (const [title, request] of Object.entries(otherRequests))
    it(`is reported separately for ${title}`, async () => {
      const { nextJob } = await refusedStack();
      assert.equal(await nextJob(request), 1);
      assert.equal(await nextJob(upgrade), 0, "the first request, again");
    });

  it("warns of a failed delivery, and tries again with the next job", async () => {
    const { nextJob, block, receiver, warnings } = await notifyingStack();
    block();
    receiver.status = 500;
    await nextJob(upgrade);
    assert.match(warnings.join(), /chat\.example returned status 500/);
    receiver.status = 200;
    assert.equal(await nextJob(upgrade), 1, "the job after the failed delivery");
    assert.equal(await nextJob(upgrade), 0, "the job after the delivery");
  });

  it("reports each outage of the cluster once", async () => {
    const { sim, nextJob } = await notifyingStack();
    const job = () => nextJob({ onUnreachable: "fail" });
    for (const outage of ["the first outage", "the second outage"]) {
      const clear = armFault(sim, { kind: "kubernetes-api-away" });
      assert.equal(await job(), 1, `the first job in ${outage}`);
      assert.equal(await job(), 0, `the second job in ${outage}`);
      clear();
      assert.equal(await job(), 0, `the job after ${outage}`);
    }
  });

  it("reports invalid settings, with the webhook's headers and body", async () => {
    const { up, messages } = await notifyingStack();
    const hook = { webhook, headers: { "X-Key": "k" }, body: '{"content":"{{stack}} {{error}}"}' };
    const { text } = await up({ talosVersion: "newest", hooks: { afterRun: hook } });
    assert.deepEqual(
      messages.map(({ headers, body }) => [headers, body]),
      [[{ "x-key": "k" }, { content: `prod ${text}` }]],
    );
  });

  it("sends nothing while it waits for a maintenance window", async () => {
    const { up, messages } = await notifyingStack();
    const maintenanceWindows = [{ start: "12:00", end: "13:00" }];
    assert.equal((await up({ ...upgrade, maintenanceWindows })).code, "RUN_STOPPED");
    assert.deepEqual(messages, []);
  });
});

describe("an overdue node", () => {
  for (const kind of ["node-stays-down", "kubelet-not-ready"] as const)
    describe(kind, () => {
      const request = { ...upgrade, silences, rollbackOnFailure: false };
      let stack: NotifyingStack;
      let error: string;

      beforeEach(async () => {
        stack = await notifyingStack();
        const { sim, downAt } = stack;
        const armAfterShutdown = (): void => {
          if (Number.isNaN(downAt(worker))) return;
          sim.listeners.delete(armAfterShutdown);
          armFault(sim, { kind, node: worker });
        };
        if (kind === "node-stays-down") armFault(sim, { kind, node: worker });
        else sim.listeners.add(armAfterShutdown);
        error = (await stack.up(request)).text;
      });

      it("is reported long before the run fails, and then with the error and its evidence", () => {
        assert.deepEqual(stack.moments(), ["overdue", "afterRun"]);
        const [overdue = assert.fail(), failure] = stack.messages;
        assert.equal(overdue.body["node"], worker);
        assert.ok(overdue.at - stack.downAt(worker) < 7 * minute);
        assert.equal(failure?.body["error"], error);
        assert.match(error, /read-backup --stack prod \S+\.evidence\.txt/);
      });

      it("is not silenced once it has been reported, nor reported every hour", async () => {
        const { nextJob, isSilenced, messages, clock } = stack;
        const reportedAt = messages[0]?.at ?? assert.fail();
        await nextJob(request);
        for (const job of ["third", "fourth"])
          assert.equal(await nextJob(request), 0, `the ${job} job`);
        assert.equal(isSilenced(reportedAt - minute), true);
        for (let at = reportedAt + 10_000; at < clock.now(); at += minute)
          assert.equal(isSilenced(at), false);
      });
    });

  it("that was only slow leaves the next node silenced", async () => {
    const { sim, up, moments, downAt, isSilenced } = await notifyingStack();
    armFault(sim, { kind: "boot-slow", node: worker, ms: 9 * minute });
    assert.equal((await up({ ...upgrade, silences })).code, "done");
    assert.deepEqual(moments(), ["overdue", "afterRun"]);
    assert.equal(isSilenced(downAt(worker) + 8 * minute), false);
    assert.equal(isSilenced(downAt("demo-worker-2")), true);
  });
});
