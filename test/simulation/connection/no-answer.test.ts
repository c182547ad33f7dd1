import assert from "node:assert/strict";
import type { Properties } from "../../../provider/lifecycle/engine/properties";
import { attemptAnnotation } from "../../../provider/model/fallback";
import { pauseImage } from "../../../simulator/cluster/add-ons/install-objects";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { imagesOf, nodeNameOf } from "../../../simulator/cluster/kubernetes/read-objects";
import { type Call, connectionOf } from "../../../simulator/in-process/connection";
import { sample } from "../../support/sample";
import { hourMs, minuteMs, type Shape, stackWithApplications } from "../bad-changes/applications";
import { cordonedNodes } from "../bad-changes/breakages";
import { watchSafety } from "../bad-changes/invariants";
import { openRow } from "../bad-changes/promises/open-row";
import { requestedVersions } from "../bad-changes/promises/requests";
import { writeRow } from "../bad-changes/promises/row";
import { countReverts, templateSettings } from "../reference-clusters/untidy/run-untidy";
import { runAimed } from "./aimed";
import { slowAfterRestarts } from "./conditions";
import { upgradeWithDroppedCalls } from "./dropped-calls";
import { reboot } from "../../../simulator/cluster/operations/power";

const talos = { talosVersion: "1.13.4" };
const kubernetes = { talosVersion: "1.13.0", kubernetesVersion: "1.35.5" };
const silent = { delayMs: hourMs };

/** A tidy cluster with the template's settings, and an application that has a readiness probe. */
async function openStack(shape: Shape, request: Properties) {
  const listeners = new Set<(line: string) => void>();
  const stack = await stackWithApplications(shape, { ...templateSettings, ...request }, 1, {
    onLine: ({ text }) => listeners.forEach((listener) => listener(text)),
  });
  const readinessProbe = { httpGet: { path: "/", port: 8080 } };
  stack.add("Deployment", "app", 3, {
    containers: [{ name: "app", image: pauseImage, readinessProbe }],
  });
  const connection = connectionOf(stack.sim);
  return {
    ...stack,
    connection,
    reverts: countReverts(stack.sim),
    onceAt: (pattern: RegExp, act: () => void) => {
      const listener = (line: string): void => {
        if (pattern.test(line) && listeners.delete(listener)) stack.clock.after(1, act);
      };
      listeners.add(listener);
    },
    dropOnce: (selects: (call: Call) => boolean) => {
      connection.disturb = (call) => {
        if (!selects(call)) return undefined;
        connection.disturb = undefined;
        return { loses: "request" };
      };
    },
    /** The nodes that ever get a pod with this image. */
    track: (image: string) => {
      const nodes = new Set<string | undefined>();
      stack.store.onChange((kind, { object }) => {
        if (kind === "Pod" && imagesOf(object).some((each) => each.endsWith(image)))
          nodes.add(nodeNameOf(object));
        nodes.delete(undefined);
      });
      return nodes;
    },
  };
}

/** Delays a call into an outage. The other members respond before it, and one of them fails during it. */
function loseMemberInOutage(stack: Awaited<ReturnType<typeof openStack>>) {
  const { sim, clock, connection } = stack;
  const [drained] = cordonedNodes(stack);
  clock.after(500, () => connection.cut(10 * minuteMs));
  const other = stack.node(stack.names.find((each) => each !== drained) ?? "");
  armFault(sim, { kind: "node-stays-down", node: other.name });
  clock.after(minuteMs, () => reboot(sim, other, "powercycle"));
  return { delayMs: 1_000 };
}

describe("a runner that loses its connection", () => {
  const rows = [
    { shape: "3+0", outage: "offline", minutes: 25, codes: ["done"] },
    { shape: "3+0", outage: "offline", minutes: 35, codes: ["CONNECTION_LOST", "done"] },
    { shape: "3+0", outage: "asleep", minutes: 120, codes: ["done"] },
    // Its silence looks the same as that of the only control-plane node.
    { shape: "1+2", outage: "offline", minutes: 32, codes: ["NODE_NOT_BACK", "done"] },
  ] as const;
  for (const { shape, outage, minutes, codes } of rows)
    it(`rolls back nothing on ${shape} if it is ${outage} for ${minutes} min of a reboot`, async () => {
      const stack = await openStack(shape, talos);
      const { connection } = stack;
      stack.onceAt(/it is rebooting/, () =>
        outage === "asleep"
          ? connection.sleep(minutes * minuteMs, minuteMs)
          : connection.cut(minutes * minuteMs),
      );
      for (const code of codes) assert.equal((await stack.nextJob()).code, code);
      assert.deepEqual(stack.boots(), [1, 1, 1]);
      assert.deepEqual(cordonedNodes(stack), []);
    });

  it("names the reboot whose outcome is unknown, and keeps its attempt and cordon", async () => {
    const stack = await openStack("3+0", talos);
    stack.onceAt(/it is rebooting/, () => stack.connection.cut(31 * minuteMs));
    const { text } = await stack.nextJob();
    const [node = ""] = stack.changed();
    assert.ok(text.includes(`${node} into Talos 1.13.4`), text);
    assert.doesNotMatch(text, /config set talosVersion/);
    assert.deepEqual(cordonedNodes(stack), [node]);
    assert.ok(stack.store.get("Node", undefined, node)?.metadata.annotations?.[attemptAnnotation]);
  });

  it("reports a patch that it could no longer observe", async () => {
    const stack = await openStack("3+0", kubernetes);
    stack.onceAt(/components to restart/, () => stack.connection.cut(2 * hourMs));
    const { code, text } = await stack.nextJob();
    assert.equal(code, "CONNECTION_LOST");
    assert.match(text, /^Changed so far: .*control plane to 1\.35\.5 .*demo-control-plane-\d/m);
    assert.ok(stack.lines.some((line) => line.includes("final state")));
    assert.deepEqual(
      stack.lines.filter((line) => /^(?:Code|Do next):/m.test(line)),
      [],
    );
  });

  for (const delayed of ["etcdStatus", "bootId"])
    it(`checks quorum again if an outage delays a read of ${delayed} before a reboot`, async () => {
      const stack = await openStack("3+0", talos);
      const { connection } = stack;
      const checker = watchSafety(stack);
      let isInstalled = false;
      connection.disturb = ({ name, node }) => {
        isInstalled ||= name === "install";
        const [drained = ""] = isInstalled ? cordonedNodes(stack) : [];
        if (name !== delayed || drained === "" || node !== stack.node(drained).address)
          return undefined;
        connection.disturb = undefined;
        return loseMemberInOutage(stack);
      };
      assert.notEqual((await stack.nextJob()).code, "done");
      assert.equal(stack.logged("down").length, 1);
      assert.deepEqual(checker.finish(), []);
    });

  /** An outage during the installation makes the run repeat its checks. A second one delays a call that follows. */
  async function runWithSecondOutage(delayedCall?: number) {
    const stack = await openStack("3+0", talos);
    const checker = watchSafety(stack);
    let calls = 0;
    let drained = "";
    stack.onceAt(/upgrading to Talos/, () => {
      [drained = ""] = cordonedNodes(stack);
      stack.connection.cut(minuteMs);
      stack.connection.disturb = ({ name }) => {
        if (name === "reboot") stack.connection.disturb = undefined;
        else calls += 1;
        return calls === delayedCall ? loseMemberInOutage(stack) : undefined;
      };
    });
    const { code } = await stack.nextJob();
    // The other member fails in any case, also if the delayed call runs next to the reboot.
    const violations = checker.finish().filter(({ detail }) => detail.startsWith(`${drained}:`));
    return { calls, code, violations };
  }

  for (const back of sample(1, [7, 6, 5, 4, 3, 2, 1]))
    it(`checks quorum again if a second outage begins ${back} calls before a reboot`, async () => {
      const { calls } = await runWithSecondOutage();
      const { code, violations } = await runWithSecondOutage(calls - back);
      assert.notEqual(code, "done");
      assert.deepEqual(violations, []);
    });

  it("still reports a node that is missing while the others respond", async () => {
    const stack = await openStack("3+0", talos);
    for (const node of stack.names) armFault(stack.sim, { kind: "node-stays-down", node });
    assert.equal((await stack.nextJob()).code, "NODE_NOT_BACK");
  });
});

describe("a read without an answer", () => {
  it("fails no job if it is a dropped Talos read of the plan", async () => {
    const stack = await openStack("1+2", kubernetes);
    stack.dropOnce(({ name, node }) => name === "version" && node === "10.5.0.4");
    assert.equal((await stack.nextJob()).code, "done");
  });

  for (const shape of ["1+0", "3+0"] as const)
    it(`skips no comparison of a node's inventory on ${shape}`, async () => {
      const stack = await openStack(shape, talos);
      injectDefect(stack.sim, { kind: "inventory-lost", item: "carrier", ...talos });
      stack.dropOnce(({ name }) => name === "inventory");
      assert.equal((await stack.nextJob()).code, "ROLLED_BACK");
      assert.equal(stack.boots().filter(Boolean).length, 1);
    });

  for (const delayMs of [2_500, 5_000])
    it(`passes no faulty kube-proxy while the API server needs ${delayMs} ms`, async () => {
      const stack = await openStack("3+0", kubernetes);
      injectDefect(stack.sim, { kind: "proxy-opens-no-port", kubernetesVersion: "1.35.5" });
      slowAfterRestarts(stack.sim, delayMs);
      const reached = stack.track("kube-proxy:v1.35.5");
      assert.equal((await stack.nextJob()).code, "ROLLED_BACK");
      assert.equal(reached.size, 1);
    });

  for (const [name, aim] of [
    ["kubelet", "each kind of read is dropped"],
    ["Talos that never starts", "only Talos is cut off"],
  ] as const)
    it(`keeps a guilty release on one node: ${name}, ${aim}`, async () => {
      const { reached, remains } = await runAimed(name, aim);
      assert.deepEqual({ reached, remains }, { reached: 1, remains: false });
    });

  it("lets a healthy upgrade finish if 2 % of all calls fail", async () => {
    assert.equal((await upgradeWithDroppedCalls(1)).code, "done");
  });
});

describe("what was silent before the change", () => {
  const rows: readonly (readonly [string, (call: Call) => boolean])[] = [
    ["a firewalled health port of kube-proxy", ({ name }) => name.includes(":10256/proxy")],
    [
      "the nodes' API servers, for a runner that reaches only the load balancer",
      ({ api, node }) => api === "kubernetes" && node !== undefined,
    ],
  ];
  for (const [title, isSilent] of rows)
    it(`does not apply: ${title}`, async () => {
      const stack = await openStack("3+3", { ...kubernetes, ...talos });
      stack.connection.disturb = (call) => (isSilent(call) ? silent : undefined);
      assert.equal((await stack.nextJob()).code, "done");
      assert.deepEqual(stack.reverts, { talos: 0, kubelet: 0, apiServer: 0 });
    });
});

describe("a runner whose clock is wrong", () => {
  for (const condition of ["clock ahead", "clock behind"] as const)
    it(`rolls back a CNI that crashes every 30 s: ${condition}`, async () => {
      const symptom = "crashes later";
      const row = writeRow({
        culprit: "CNI",
        symptom,
        seconds: 30,
        settings: "template",
        condition,
      });
      const open = await openRow(row);
      const job = await open.runJob({ ...open.stack.request, ...requestedVersions(row) });
      assert.equal(job.code, "ROLLED_BACK");
    });
});
