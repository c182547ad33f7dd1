import assert from "node:assert/strict";
import fc from "fast-check";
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
    summary: "An application fails.",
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

const losses = [...many(60, "application-stopped", "warning"), ...many(9, "job-killed", "warning")];
const actions = many(30, "application-needs-action", "note");

const anySentence = fc
  .array(fc.constantFrom("pod", "volume", "may", "not", "start,", "etcd", "1.14"), {
    maxLength: 60,
  })
  .map((words) => `${["The", ...words, "node"].join(" ")}.`);
const anyText = fc.array(anySentence, { minLength: 1, maxLength: 3 }).map((all) => all.join(" "));
const anyFinding: fc.Arbitrary<Finding> = fc.record(
  {
    code: fc.constantFrom("any", "other", "job-killed", "time-sync-uses-nts", "drain-duration"),
    severity: fc.constantFrom("blocker", "warning", "note"),
    message: anyText,
    remedy: fc.oneof(anyText, fc.constant("Wait.")),
    summary: fc.oneof(anySentence, fc.constant("It fails.")),
    shortRemedy: anySentence,
    node: fc.nat(5).map((index) => `w-${index}`),
    objects: fc.array(
      fc.nat(20).map((index) => ({ name: `w-${index}` })),
      { minLength: 1 },
    ),
  },
  { requiredKeys: ["code", "severity", "message", "remedy"] },
);

const names = "w-\\d+(?:, w-\\d+)*(?: and \\d+ more)?";
const addedSentence = RegExp(
  `^(?:(?:Affected:|Also affected:|The same applies to) ${names}|And \\d+ more of this kind|For the remedy, see plan --details)\\.$`,
);

function sentencesOf(text: string): readonly string[] {
  return text === "" ? [] : text.split(/(?<=\.) /);
}

describe("digestFindings", () => {
  it("fits many objects and notes, names every code, and keeps the remedy of each loss and action", () => {
    const findings = [...many(500, "any", "warning"), ...kinds(30, "note"), ...losses, ...actions];
    const digest = digestFindings(findings, 14);
    const text = textOf(digest);
    assert.ok(countRows(text) <= 14, text);
    for (const { code } of findings) assert.ok(text.includes(code), code);
    const entries = digest.decisions
      .slice(0, 3)
      .map(({ remedy }) => /"(.*)-0"/.exec(render(remedy))?.[1]);
    assert.deepEqual(entries, ["application-stopped", "job-killed", "application-needs-action"]);
    assert.ok(digest.isShortened);
  });

  it("exceeds the rows rather than drop a warning, which then points to its remedy", () => {
    const { decisions } = digestFindings(kinds(30, "warning"), 14);
    assert.equal(decisions.length, 30);
    for (const { remedy } of decisions) assert.match(render(remedy), /plan --details/);
  });

  it("shows each different loss of one code", () => {
    const findings = ["Talos stays.", "Kubernetes stays."].map((message): Finding => ({
      code: "no-rollback",
      severity: "warning",
      message,
      remedy: sentence,
    }));
    const { decisions } = digestFindings(findings, 0);
    assert.deepEqual(
      decisions.map(({ message }) => message),
      ["Talos stays.", "Kubernetes stays."],
    );
  });

  it("prints only whole sentences of its findings, and their objects", () => {
    fc.assert(
      fc.property(fc.array(anyFinding, { maxLength: 30 }), fc.nat(60), (findings, maxRows) => {
        const { decisions, notes } = digestFindings(findings, maxRows);
        for (const { code, message, remedy } of [...decisions, ...notes]) {
          const written = findings
            .filter((each) => each.code === code)
            .flatMap((each) => [each.message, each.summary, each.remedy, each.shortRemedy])
            .flatMap((text = "") => sentencesOf(render(text)));
          const advice = render(remedy).replace(RegExp(`^For ${names}: `), "");
          for (const each of [...sentencesOf(message), ...sentencesOf(advice)])
            assert.ok(written.includes(each) || addedSentence.test(each), each);
        }
        for (const { code, severity } of findings.filter((each) => each.severity !== "note"))
          assert.ok(
            decisions.some(
              (each) => each.code === code && each.severity === severity && each.remedy !== "",
            ),
            code,
          );
      }),
    );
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
