import assert from "node:assert/strict";
import { withAddresses } from "../../../../provider/errors/commands";
import { msg } from "../../../../provider/errors/message";
import { openScreen } from "../../../../provider/errors/screen";
import { clusterCommand } from "../../../../provider/errors/shell-commands";
import { paste } from "../../../support/paste";

const named = { path: "/file", context: "eu" };
const ofTalos = msg`Run: ${clusterCommand`talosctl health`}`;
const nodes = [{ name: "cp-1", address: "10.0.0.1", role: "controlplane" }];
const ofKubernetes = withAddresses(msg`Run: ${clusterCommand`kubectl drain a`}`, nodes);

describe("the files that a screen's commands name", () => {
  for (const [title, files, messages, expected] of [
    ["exist", { talosconfig: named, kubeconfig: named }, [ofTalos, ofKubernetes], "health drain"],
    ["lack a talosconfig", {}, [ofTalos, ofTalos], "export-talosconfig health health"],
    [
      "lack a kubeconfig",
      { talosconfig: named },
      [ofTalos, ofKubernetes, ofKubernetes],
      "health kubeconfig drain drain",
    ],
    ["lack both", {}, [ofKubernetes, ofTalos], "export-talosconfig kubeconfig drain health"],
    ["lack only one that is not used", { kubeconfig: named }, [ofKubernetes], "drain"],
  ] as const)
    it(`are created once, before their first use, if they ${title}`, () => {
      const clusterFiles = { ...files, fileName: "eu-0a1b2c" };
      const screen = openScreen({ name: "prod", clusterFiles });
      const calls = paste(messages.map(screen).join("\n"));
      const verbs = calls.map((words) => words[words[0] === "npx" ? 3 : 1]);
      assert.equal(verbs.join(" "), expected);
    });
});
