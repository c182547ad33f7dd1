import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { nodeFlag, withAddresses } from "../../../../provider/errors/commands";
import { render } from "../../../../provider/errors/render";
import {
  adviceFromData,
  clusterCommand,
  shellCommand,
} from "../../../../provider/errors/shell-commands";
import { stepsOf } from "../../../../provider/errors/steps";
import { describeError } from "../../../../provider/errors/upgrade-error";
import { projectRoot } from "../../../../scripts/project-root";

const clusterFiles = {
  talosconfig: { path: "/my files/t", context: "eu" },
  kubeconfig: { path: "/k", context: "admin@eu" },
  fileName: "eu-0a1b2c",
};
const talos = "--talosconfig '/my files/t' --context eu";
const kubernetes = "--kubeconfig /k --context admin@eu";

describe("commands of other tools", () => {
  const dmesg = clusterCommand`talosctl dmesg ${nodeFlag("w-1")}`;
  for (const [command, expected] of [
    [clusterCommand`kubectl get nodes`, `kubectl get nodes ${kubernetes}`],
    [clusterCommand`kubectl exec a -- ls -l`, `kubectl exec a ${kubernetes} -- ls -l`],
    [clusterCommand`kubectl label node a b="c -d"`, `kubectl label node a ${kubernetes} b="c -d"`],
    [
      clusterCommand`kubectl label node ${"'a; kubectl b'"}`,
      `kubectl label node ${kubernetes} 'a; kubectl b'`,
    ],
    [
      withAddresses(dmesg, [{ name: "w-1", address: "10.0.0.5" }]),
      `talosctl dmesg ${talos} -n 10.0.0.5`,
    ],
    [shellCommand`${dmesg} | head`, `talosctl dmesg ${talos} -n w-1 | head`],
    [shellCommand`talosctl version --client`, "talosctl version --client"],
    [
      adviceFromData("Run `for n in a b; do talosctl health; done`."),
      `Run for n in a b; do talosctl health ${talos}; done.`,
    ],
    [
      adviceFromData("Stop {name}: `virtctl stop {name}`", { name: "a b" }),
      `Stop a b: virtctl stop 'a b' ${kubernetes}`,
    ],
    [adviceFromData("Add `- name: {drbd}` there."), "Add `- name: {drbd}` there."],
  ] as const)
    it(`renders ${expected}`, () => {
      assert.equal(render(command, { clusterFiles }), expected);
    });

  for (const [code, name] of [
    ["NODE_HAS_LESS", "ignoreHealth"],
    ["NODE_HAS_LESS", "action"],
    ["APPLICATION_NOT_READY", "ignoreHealth"],
    ["COMPONENT_NOT_READY", "log"],
    ["HEALTH_CHECK_FAILED", "reason"],
    ["ROLLOUT_FAILED", "logs"],
    ["STORAGE_NOT_READY", "command"],
  ] as const)
    it(`keep their flags as the value ${name} of ${code}`, () => {
      const text = render(describeError(code, { [name]: dmesg }, []), { clusterFiles });
      assert.ok(text.includes(`talosctl dmesg ${talos}`), text);
    });

  it("takes no command from a value that is filled into data", () => {
    const advice = adviceFromData("Repair {name}.", { name: "`kubectl delete ns a`" });
    assert.deepEqual(
      stepsOf(advice).map(({ command }) => command),
      [undefined],
    );
  });

  it("are never written as plain text in advice, where they would lack the cluster's flags", () => {
    const introduced = /(?:: |\(|\b[Rr]un |, and )(?:talosctl|kubectl|virtctl) \w.{0,60}/g;
    // Sentences about a tool, or about credentials that cannot be read.
    const mentions =
      /talosctl (?:upgrade-k8s (?:contacts|expects)|fails|may)|kubectl mayastor|with this (?:kube|talos)/;
    const files = readdirSync(join(projectRoot(), "provider"), {
      recursive: true,
      encoding: "utf8",
    });
    const found = files
      .filter((name) => /\.(?:ts|json)$/.test(name))
      .flatMap((name) => readFileSync(join(projectRoot(), "provider", name), "utf8").split("\n"))
      .filter((line) => !/^\s*(?:\/\/|\/?\*)/.test(line))
      .flatMap((line) => line.match(introduced) ?? [])
      .filter((text) => !mentions.test(text));
    assert.deepEqual(found, []);
  });
});
