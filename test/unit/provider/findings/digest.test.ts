import assert from "node:assert/strict";
import { allowCommand } from "../../../../provider/errors/commands";
import { msg } from "../../../../provider/errors/message";
import { render } from "../../../../provider/errors/render";
import { describeFinding } from "../../../../provider/findings/describe";
import { type Digest, digestFindings } from "../../../../provider/findings/digest";
import { countRows } from "../../../../provider/findings/rows";
import type { Finding, FindingObject, Severity } from "../../../../provider/model/plan";

const sentence = "Something long is the matter with it, in quite a number of ordinary words. ";

/** Each has its own advice, so none merges with another by itself. */
function many(count: number, code: string, severity: Severity): readonly Finding[] {
  return Array.from({ length: count }, (_, index) => ({
    code,
    severity,
    node: `worker-${index}`,
    message: `shop/app-${index} fails. ${sentence.repeat(3)}`.trim(),
    remedy: msg`Repair shop/app-${index}, or accept that: ${allowCommand([], `${code}-${index}`)}`,
    objects: [{ name: `shop/app-${index}` }],
  }));
}

function kinds(count: number, severity: Severity): readonly Finding[] {
  return Array.from({ length: count }, (_, index) =>
    many(20, `${severity}-${index}`, severity),
  ).flat();
}

function effect(...objects: readonly FindingObject[]): Finding {
  return { code: "last-replica", severity: "warning", message: sentence, remedy: "", objects };
}

function textOf({ decisions, effects, notes, rest }: Digest): string {
  const findings = [...decisions, ...notes].map((each) => msg`warning: ${describeFinding(each)}`);
  return [...findings, ...effects, rest]
    .map((line) => render(line))
    .join("\n")
    .trim();
}

const losses = [...many(60, "data-in-emptydir", "warning"), ...many(9, "job-killed", "warning")];
const actions = many(30, "application-needs-action", "note");

describe("digestFindings", () => {
  const clusters = {
    "many objects": many(500, "any", "warning"),
    "many kinds of notes": kinds(30, "note"),
    "many kinds of warnings": kinds(30, "warning"),
    "both kinds": [...kinds(15, "note"), ...kinds(15, "warning")],
  };
  for (const [title, others] of Object.entries(clusters))
    it(`fits ${title}, names every code, and keeps a row for each loss and action`, () => {
      const findings = [...others, ...losses, ...actions];
      const digest = digestFindings(findings, 14);
      const text = textOf(digest);
      assert.ok(countRows(text) <= 14, text);
      for (const { code } of findings) assert.ok(text.includes(code), code);
      const own = digest.decisions.map(({ code }) => code).slice(0, 3);
      assert.deepEqual(own, ["data-in-emptydir", "job-killed", "application-needs-action"]);
      assert.ok(digest.isShortened);
    });

  it("keeps a remedy for each kind of blocker, however little room there is", () => {
    const { decisions } = digestFindings([...losses, ...kinds(4, "blocker")], 0);
    const commands = decisions.slice(0, 4).map(({ remedy }) => /"(.*)"/.exec(render(remedy))?.[1]);
    assert.deepEqual(commands, ["blocker-0-0", "blocker-1-0", "blocker-2-0", "blocker-3-0"]);
  });

  it("names each add-on that will change, however little room there is", () => {
    const images = ["coredns:v1.14.2", "flannel:v0.28.1"];
    const changes = images.map((image) => ({
      code: "manifest-changes-workload",
      severity: "note" as const,
      message: `upgrade-k8s installs ${image}.`,
      remedy: sentence,
    }));
    const text = textOf(
      digestFindings([...kinds(4, "warning"), ...kinds(9, "note"), ...changes], 0),
    );
    for (const image of images) assert.ok(text.includes(image), text);
  });

  it("changes nothing that fits", () => {
    const findings = many(2, "any", "warning");
    const { decisions, isShortened } = digestFindings(findings, 14);
    assert.deepEqual([decisions, isShortened], [findings, false]);
  });

  it("counts a workload once, under its longest outage, and names first what others depend on", () => {
    const down = (name: string, more?: Partial<FindingObject>): FindingObject => ({
      name,
      effect: "down",
      ...more,
    });
    const { effects, decisions } = digestFindings(
      [
        effect(down("a/a", { node: "w-1" }), down("z/dns", { provides: "DNS" }), down("b/b")),
        effect(down("a/a", { node: "w-2" }), down("b/b", { effect: "down-with-node" })),
      ],
      14,
    );
    const cells = effects.map((row) => render(row).split(/ {2,}/).slice(2));
    assert.deepEqual(decisions, []);
    assert.deepEqual(cells, [
      ["1 workload", "b/b"],
      ["2 workloads", "z/dns (DNS), a/a"],
    ]);
  });
});
