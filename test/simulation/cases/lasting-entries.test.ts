import assert from "node:assert/strict";
import { upgradeOutOfBand } from "../../../simulator/cluster/operations/upgrade";
import type { JobResult } from "../simulated-stack";
import { existingStack, type Stack, worker } from "./existing-stack";

function printedAllow({ text }: JobResult): string[] {
  const [, list = ""] = /config set allow '(.*?)'/.exec(text) ?? assert.fail(text);
  return JSON.parse(list) as string[];
}

function withExtensions(...names: string[]) {
  const officialExtensions = names.map((name) => `siderolabs/${name}`);
  return {
    talosVersion: "1.13.4",
    schematic: { customization: { systemExtensions: { officialExtensions } } },
  };
}

function extensionsOf({ node }: Stack): string[] {
  return node(worker)
    .running.extensions.map(({ name }) => name)
    .toSorted();
}

async function stackWithExtensions(): Promise<Stack> {
  const stack = await existingStack();
  const request = { ...withExtensions("intel-ucode", "iscsi-tools"), talosVersion: "1.13.0" };
  assert.equal(
    (await stack.up({ ...request, allow: ["generic-image:util-linux-tools"] })).code,
    "done",
  );
  return stack;
}

describe("a schematic that lacks a running extension", () => {
  it("is refused with a list that adds the new one and keeps the others", async () => {
    const stack = await stackWithExtensions();
    const { text } = await stack.up(withExtensions("zfs"));
    const list = /officialExtensions: \[(.+?)\]/.exec(text)?.[1] ?? assert.fail(text);
    const officialExtensions = list.split(", ");
    const schematic = { customization: { systemExtensions: { officialExtensions } } };
    assert.equal((await stack.up({ ...withExtensions(), schematic })).code, "done");
    for (const name of ["intel-ucode", "iscsi-tools", "zfs"])
      assert.ok(extensionsOf(stack).includes(name), name);
  });
});

describe("a printed entry of allow that stays in the stack", () => {
  it("lets nodes lose the extension that it names, and later no other", async () => {
    const stack = await stackWithExtensions();
    const allow = printedAllow(await stack.up(withExtensions("iscsi-tools")));
    assert.deepEqual(allow, ["generic-image:intel-ucode@1.13.4"]);
    assert.equal((await stack.up({ ...withExtensions("iscsi-tools"), allow })).code, "done");
    assert.ok(stack.lines.some((line) => line.includes(`Allowed by "${allow.join()}"`)));
    const refused = await stack.up({ ...withExtensions("intel-ucode"), allow });
    assert.equal(refused.code, "EXTENSIONS_WOULD_BE_LOST");
    assert.ok(extensionsOf(stack).includes("iscsi-tools"));
  });

  for (const [entry, code] of [
    ["generic-image@1.13.4", "EXTENSIONS_WOULD_BE_LOST"],
    ["generic-image:siderolabs/intel-ucode", "done"],
    ["generic-image:intel-ucode@1.13.9", "EXTENSIONS_WOULD_BE_LOST"],
    ["generic-image:iscsi-tools@1.13.4", "EXTENSIONS_WOULD_BE_LOST"],
  ] as const)
    it(`ends the removal of intel-ucode with ${code} if it is ${entry}`, async () => {
      const stack = await stackWithExtensions();
      assert.equal(
        (await stack.up({ ...withExtensions("iscsi-tools"), allow: [entry] })).code,
        code,
      );
    });

  it("downgrades both components, and later undoes no manual upgrade of Talos", async () => {
    const running = { talosVersion: "1.13.4", kubernetesVersion: "1.35.4" };
    const stack = await existingStack(running, running);
    const allow = printedAllow(await stack.up({}));
    assert.deepEqual(allow, ["downgrade-from:1.13.4", "downgrade@1.35.1"]);
    assert.equal((await stack.up({ allow })).code, "done");
    upgradeOutOfBand(stack.sim, stack.node(worker), "1.13.6");
    assert.equal((await stack.up({ allow })).code, "TALOS_DOWNGRADE");
  });
});
