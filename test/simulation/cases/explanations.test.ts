import assert from "node:assert/strict";
import { readStoredState } from "../../../provider/lifecycle/engine/stored-state";
import { blamedVersions } from "../../../provider/model/gate";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { crashingPlugin } from "../../../simulator/cluster/defects/passive-defects";
import { programContainers } from "../../../simulator/cluster/kubernetes/container-programs";
import { crash, onNewTalos, stackWithApplications } from "../bad-changes/applications";
import { cordonedNodes } from "../node-objects";
import { simulatedStack } from "../simulated-stack";
import { printPullRequest, printStatus } from "./commands";
import { existingStack, versions, worker } from "./existing-stack";

const talos = { talosVersion: "1.13.4" };
const automatic = {
  rollbackOnFailure: true,
  timeouts: { recoverySeconds: 60 },
  __run: { isPreview: false },
};

function settingsIn(text: string): string[] {
  return [...text.matchAll(/pulumi config set (\w+)/g)].map(([, name = ""]) => name);
}

describe("the explanation of a failure", () => {
  it("is the same everywhere, blames only the failed hop, and accepts the damage last", async () => {
    const stack = await existingStack();
    injectDefect(stack.sim, { kind: "pod-network-down", ...talos });
    const hooks = { afterRun: [{ webhook: "https://chat.example/hook" }] };
    const request = { ...automatic, ...talos, kubernetesVersion: "1.35.4", hooks };
    const first = await stack.up(request);
    const later = await stack.up(request);
    assert.deepEqual([first.code, later.code], ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    const posts = stack.posts.filter((post) => /ROLLED_BACK|NODE_FELL_BACK_BEFORE/.test(post));
    assert.equal(posts.length, 2);
    const evidence = /^Why: (.*)/m.exec(first.text)?.[1] ?? assert.fail();
    // A refusal that would not fit its screen has only the first sentence.
    const [cause = ""] = evidence.split(/(?<=\.) /);
    const [headline = ""] = first.text.split("\n");
    assert.match(headline, /^Talos 1\.13\.4 .*pod network/);
    const commands = [await printStatus(stack, request), await printPullRequest(stack, request)];
    for (const text of commands) assert.ok(text.includes(evidence), text);
    for (const text of [first.text, later.text, ...commands, ...posts]) {
      assert.ok(text.includes(headline) && text.indexOf(headline) < text.indexOf(cause), text);
      assert.equal(settingsIn(text)[0], "talosVersion", text);
      assert.ok(!settingsIn(text).includes("kubernetesVersion"), text);
    }
    assert.equal(settingsIn(later.text).at(-1), "allow");

    assert.equal((await stack.up(versions)).code, "done");
    const { versionHistory } = readStoredState(stack.state.outputs);
    assert.deepEqual(
      blamedVersions(versionHistory).map(({ version }) => version),
      [talos.talosVersion],
    );
    // Later stacks must still wait for both.
    assert.equal(versionHistory?.rejected?.length, 2);
  });

  it("names the workload that has not recovered in the headline of each try", async () => {
    const stack = await stackWithApplications("1+2", { rollbackOnFailure: true });
    stack.add("StatefulSet", "db", 1, stack.volumeOn(stack.host(0)));
    stack.program("db", { behave: onNewTalos({ readyAfter: Infinity }) });
    for (const { code, text } of [await stack.nextJob(), await stack.nextJob()]) {
      assert.equal(code, "ROLLED_BACK");
      assert.match(text, /^.*default\/db/);
    }
  });

  it("offers no way back once the failure has outlasted a rollback, also in later jobs", async () => {
    const stack = await existingStack();
    const firstBoot = stack.node(worker).bootId;
    injectDefect(stack.sim, { kind: "plugin-crashes", talosVersion: "1.13.9" });
    programContainers(stack.sim, {
      selects: ({ metadata }) => metadata.name.startsWith(crashingPlugin),
      behave: ({ node }) => (node.name === worker && node.bootId !== firstBoot ? crash : {}),
    });
    await stack.wait(120_000);
    const request = { ...automatic, ...talos, nodes: [worker] };
    const first = await stack.up(request);
    assert.equal(first.code, "ROLLBACK_DID_NOT_HELP");
    for (const text of [
      first.text,
      (await stack.up(request)).text,
      await printStatus(stack, request),
    ]) {
      assert.ok(text.includes(crashingPlugin), text);
      assert.doesNotMatch(text, /config set .*talosVersion/);
    }
  });

  it("has the version and the stack trace of a crash, which the report keeps", async () => {
    let isArmed = false;
    function decodeUnforeseenResponse(): void {
      if (!isArmed || cordonedNodes(stack.sim).length === 0) return;
      isArmed = false;
      throw new TypeError("unforeseen");
    }
    const stack = simulatedStack(
      { ...versions, workloads: [] },
      { onCall: decodeUnforeseenResponse },
    );
    isArmed = true;
    const { code, text } = await stack.job({ ...versions, ...talos });
    assert.equal(code, "RUN_BROKE");
    assert.match(text, /pulumi-talos-upgrade \d+\.\d+\.\d+[^]*decodeUnforeseenResponse/);
    assert.ok(!text.includes(__dirname));
    const run = readStoredState(stack.state.outputs).report?.runs.at(-1);
    assert.match(
      `${run?.toolVersion ?? ""} ${run?.trace?.[0] ?? ""}`,
      /^\d.*decodeUnforeseenResponse/,
    );
  });
});
