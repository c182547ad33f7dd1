import assert from "node:assert/strict";
import {
  counted,
  describeDuration,
  groupBy,
  listed,
  nameOf,
  executableOf,
  mergeByNode,
} from "../../../../provider/model/text";

describe("texts of findings", () => {
  it("list the first names and count the rest", () => {
    assert.equal(listed(["a"]), "a");
    assert.equal(listed(["a", "b", "c"]), "a, b, c");
    assert.equal(listed(["a", "b", "c", "d", "e"]), "a, b, c and 2 more");
    assert.equal(listed(["a", "b"], 1), "a and 1 more");
  });

  it("merge reports that apply to several nodes", () => {
    const report = (node: string, address: string, why = "it is off") => ({
      node,
      message: `${node} (${address}): ${why}. Try: ping ${address}`,
    });
    const reports = [
      report("a-1", "10.5.0.2"),
      report("b", "10.5.0.3", "no"),
      report("a-2", "fd00::7"),
    ];
    const messages = mergeByNode(reports, ({ message }) => message).map(({ message }) => message);
    assert.deepEqual(messages, [
      "a-1 (10.5.0.2): it is off. Try: ping 10.5.0.2. The same applies to a-2.",
      "b (10.5.0.3): no. Try: ping 10.5.0.3",
    ]);
  });

  it("count nouns", () => {
    assert.deepEqual(
      [0, 1, 2].map((count) => counted(count, "pod")),
      ["0 pods", "1 pod", "2 pods"],
    );
  });

  it("name objects with their namespace where they have one", () => {
    assert.equal(nameOf({ namespace: "kube-system", name: "coredns" }), "kube-system/coredns");
    assert.equal(nameOf({ namespace: "", name: "system:coredns" }), "system:coredns");
  });

  it("name a command's executable without its arguments", () => {
    const commands = [
      ["C:\\tools\\kubectl.exe", "get"],
      ["/opt/scripts/check.sh", "--token", "hunter2"],
      ["curl -H 'Authorization: Bearer hunter2' https://example.org"],
      ["TOKEN=hunter2 curl https://example.org"],
      ["$(cat hunter2)"],
    ];
    assert.deepEqual(commands.map(executableOf), [
      "C:\\tools\\kubectl.exe",
      "/opt/scripts/check.sh",
      "curl",
      "TOKEN",
      "a program",
    ]);
  });

  it("group in order", () => {
    const groups = groupBy(["b1", "a1", "b2"], (text) => text.charAt(0));
    assert.deepEqual(
      [...groups],
      [
        ["b", ["b1", "b2"]],
        ["a", ["a1"]],
      ],
    );
  });
});

describe("describeDuration", () => {
  it("formats seconds, minutes and hours", () => {
    assert.equal(describeDuration(0), "0 s");
    assert.equal(describeDuration(40_400), "40 s");
    assert.equal(describeDuration(60_000), "1 min");
    assert.equal(describeDuration(200_000), "3 min 20 s");
    assert.equal(describeDuration(3_900_000), "1 h 5 min");
  });

  it("carries rounded seconds over into the minute", () => {
    assert.equal(describeDuration(59_600), "1 min");
  });
});
