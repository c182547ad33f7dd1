import assert from "node:assert/strict";
import { clusterCommand } from "../../../../provider/errors/shell-commands";
import { allowCommand, configSetCommand, explainAllow } from "../../../../provider/errors/commands";
import { type Message, msg } from "../../../../provider/errors/message";
import { renderScreen } from "../../../../provider/errors/screen";
import { mergeFindings } from "../../../../provider/findings/merge";
import type { Finding } from "../../../../provider/model/plan";

function about(name: string, remedy: Message, more: Partial<Finding> = {}): Finding {
  const objects = [{ name }];
  return { code: "any", severity: "blocker", message: `${name} fails.`, remedy, objects, ...more };
}

function onNode(node: string, address: string): Finding {
  const remedy = msg`Restart it: ${clusterCommand`talosctl reboot -n ${address}`}`;
  return { code: "any", severity: "blocker", node, message: `${node} hangs.`, remedy };
}

const accept = (name: string): Message => msg`Accept it: ${allowCommand([], name)}.`;
const explained = (entry: string): Message => explainAllow(allowCommand([], entry));
const wait = (seconds: number): Message =>
  msg`Wait: ${configSetCommand("drain.waitSeconds", seconds)}.`;
const patch = (name: string): Message =>
  msg`Relax it: ${clusterCommand`kubectl patch pdb ${name}`}. Then retry.`;

/** The findings, and for each merged one its objects and the ends of its commands. */
const cases: Readonly<Record<string, readonly [readonly Finding[], readonly string[]]>> = {
  "adds up entries for allow": [
    [about("a", accept("x")), about("b", accept("y"))],
    [`a b: '["x","y"]'`],
  ],
  "says again what the entries of all permit": [
    [about("a", explained("lose-workload:shop/a")), about("b", explained("lose-workload:shop/b"))],
    [`a b: '["lose-workload:shop/a","lose-workload:shop/b"]'`],
  ],
  "takes the longest wait": [[about("a", wait(900)), about("b", wait(600))], ["a b: 900"]],
  "keeps the command of each object": [
    [about("a", patch("a")), about("b", patch("b")), about("c", patch("a"))],
    ["a b c: a b"],
  ],
  "keeps one of the commands that would reboot several nodes": [
    [onNode("cp-1", "10.0.0.1"), onNode("cp-2", "10.0.0.2")],
    ["cp-1 cp-2: 10.0.0.1"],
  ],
  "separates different advice": [
    [about("a", accept("x")), about("b", wait(600))],
    [`a: '["x"]'`, "b: 600"],
  ],
  "separates severities": [
    [about("a", "Fix it."), about("b", "Fix it.", { severity: "warning" })],
    ["a: ", "b: "],
  ],
  "separates statements that have no objects": [
    [onNode("cp-1", "10.0.0.1"), { ...onNode("cp-2", "10.0.0.2"), message: "cp-2 is full." }],
    [": 10.0.0.1", ": 10.0.0.2"],
  ],
};

describe("mergeFindings", () => {
  for (const [title, [findings, expected]] of Object.entries(cases))
    it(title, () => {
      const merged = mergeFindings(findings).map(({ objects = [], remedy, message }) => {
        const names = objects.map(({ name }) => name);
        for (const name of names) assert.ok(message.includes(name), message);
        const screen = renderScreen(remedy, undefined);
        const commands = screen.split("\n").filter((line) => line.startsWith("  "));
        return `${names.join(" ")}: ${commands.map((line) => line.split(" ").at(-1)).join(" ")}`;
      });
      assert.deepEqual(merged, expected);
    });
});
