import assert from "node:assert/strict";
import fc from "fast-check";
import { clusterCommand } from "../../../../provider/errors/shell-commands";
import { catalogue, type ErrorCode } from "../../../../provider/errors/catalogue";
import {
  allowCommand,
  chain,
  configMergeCommand,
  configSetCommand,
  nodeFlag,
  pulumiUp,
  storeSecretCommand,
} from "../../../../provider/errors/commands";
import { type Message, msg } from "../../../../provider/errors/message";
import { openScreen, renderScreen } from "../../../../provider/errors/screen";
import { adviceOf, UpgradeError } from "../../../../provider/errors/upgrade-error";
import { commandLines, paste, pastedSettings } from "../../../support/paste";

const stack = {
  name: "eu",
  settings: new Map([
    ["allow", { value: ["kept", "unused"], isEditable: true }],
    ["drain", { value: { surge: true, barePods: "refuse" }, isEditable: false }],
  ]),
};

describe("a screen", () => {
  const set = configSetCommand("a", "b. && c");
  const line = "  pulumi config set a 'b. && c'";
  for (const [message, expected] of [
    [msg`Do: ${set}. Then wait. (code)`, `Do:\n${line}\nThen wait. (code)`],
    [msg`Do:\n  ${set}\n`, `Do:\n${line}\n`],
    [msg`Run ${chain([set, pulumiUp])}.`, `Run:\n${line} &&\n  pulumi up`],
    ["Do: kubectl get pod a. Then wait.", "Do: kubectl get pod a. Then wait."],
    [
      msg`Do: ${clusterCommand`kubectl get Pod a.`} Then wait.`,
      "Do:\n  kubectl get Pod a.\nThen wait.",
    ],
    [
      msg`Do: ${storeSecretCommand("a", "a.yaml")}.`,
      "Do:\n  pulumi config set --secret a < a.yaml",
    ],
    [
      msg`See: ${clusterCommand`talosctl dmesg ${nodeFlag("fd00::")}`}.`,
      "See:\n  talosctl dmesg -n fd00::",
    ],
    [
      msg`Do: ${clusterCommand`kubectl patch -p '{"a": "b && c"}'`}. Wait.`,
      `Do:\n  kubectl patch -p '{"a": "b && c"}'\nWait.`,
    ],
  ] as const)
    it(`lays out ${JSON.stringify(expected)}`, () => {
      assert.equal(renderScreen(message, undefined), expected);
    });

  it("adds no entry of an alternative to a rollback", () => {
    const rollback = chain([allowCommand([], "downgrade"), pulumiUp]);
    const advice = msg`Retry: ${allowCommand([], "retry-fallback:w-1")}. Or run: ${rollback}`;
    assert.equal(pastedSettings(renderScreen(advice, undefined)).get("allow"), '["downgrade"]');
  });

  it("prints the rollback of a node once, because a second one would undo it", () => {
    const rollback = clusterCommand`talosctl rollback -n 10.0.0.1`;
    const advice = msg`Run: ${rollback}\nOr run: ${rollback}`;
    for (const clusterFiles of [undefined, { fileName: "demo" }]) {
      const calls = paste(renderScreen(advice, { clusterFiles }));
      assert.equal(calls.filter(([, verb]) => verb === "rollback").length, 1);
    }
  });

  it("offers no command that the cause of an error quotes", () => {
    const error = new UpgradeError("RUN_BROKE", { values: { reason: "run: kubectl delete ns a" } });
    assert.deepEqual(paste(renderScreen(error.text, stack)), [["pulumi", "up", "--stack", "eu"]]);
  });

  it("passes no prose to the shell, and leaves no setting in prose, for any error", () => {
    const values = {
      allowed: "",
      node: "w-1",
      address: "10.0.0.1",
      folder: "/backups",
      directory: "/backups",
    };
    for (const code of Object.keys(catalogue) as ErrorCode[]) {
      const screen = renderScreen(adviceOf(code, values), stack);
      assert.doesNotMatch(screen, /^ *[A-Z].*(?:pulumi config|npx --no-install)/m, code);
      assert.doesNotMatch(screen, /^ {2}.*\n[a-z.,;:)]/m, `${code} continues after a command`);
      const filledIn = commandLines(screen)
        .join("\n")
        .replace(/<\w[^>]*>/g, "x")
        .replace(/ < \S+/g, "");
      for (const word of paste(filledIn).flat())
        assert.doesNotMatch(word, /[.,;:)]$|^(?:and|or|then|the|again|with|it)$/, code);
    }
  });

  it("has the effect of each of its commands when all are pasted in order", () => {
    type Settings = ReadonlyMap<string, string>;
    const allows = (settings: Settings, name: string): boolean =>
      (JSON.parse(settings.get("allow") ?? "[]") as string[]).includes(name);
    const remedies: { command: Message; holds: (settings: Settings) => boolean }[] = [
      ...["force-drain", "downgrade", "it's"].map((name) => ({
        command: allowCommand(["unused"], name),
        holds: (settings: Settings) => allows(settings, name) && allows(settings, "kept"),
      })),
      {
        command: configMergeCommand("allow", [], ["unused"]),
        holds: (settings) => !allows(settings, "unused"),
      },
      ...["drain.barePods", "drain.localData"].map((path) => ({
        command: configSetCommand(path, "evict"),
        holds: (settings: Settings) =>
          settings.get(path) === "evict" && settings.get("drain.surge") === "true",
      })),
      ...[90, 600].map((seconds) => ({
        command: configSetCommand("drain.waitSeconds", seconds),
        holds: (settings: Settings) => Number(settings.get("drain.waitSeconds")) >= seconds,
      })),
    ];
    fc.assert(
      fc.property(fc.shuffledSubarray(remedies), (chosen) => {
        const screen = openScreen(stack);
        const text = chosen.map(({ command }) => screen(msg`Run ${command}. (code)`)).join("\n");
        const settings = pastedSettings(text);
        assert.ok(
          chosen.every(({ holds }) => holds(settings)),
          text,
        );
      }),
    );
  });
});

describe("a chain with a command for allow", () => {
  const other = msg`For the first blocker: ${allowCommand([], "a")}`;
  const alternative = msg`Either: ${allowCommand([], "b")}`;
  const edit = allowCommand([], "c");
  for (const [title, commands, expected] of [
    [
      "keeps the entries for other blockers, but not its alternative",
      [edit, pulumiUp],
      '["a","c"]',
    ],
    [
      "keeps none if it goes back",
      [configSetCommand("talosVersion", "1.13.0"), edit, pulumiUp],
      '["c"]',
    ],
  ] as const)
    it(title, () => {
      const screen = openScreen(undefined);
      const text = [other, msg`${alternative}\nOr: ${chain(commands)}`].map(screen).join("\n");
      assert.equal(pastedSettings(text).get("allow"), expected);
    });
});
