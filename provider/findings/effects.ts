import type { Effect, Finding, FindingObject } from "../model/plan";
import { counted, groupBy } from "../model/text";
import { screenColumns } from "./rows";

/** In the order of the table. */
const effects: Readonly<Record<Effect, { readonly label: string; readonly noun: string }>> = {
  "loses-data": { label: "Lose local data", noun: "workload" },
  "down-with-node": { label: "Down until node is back", noun: "workload" },
  "no-room": { label: "No room on other nodes", noun: "workload" },
  down: { label: "Down until restarted", noun: "workload" },
  switchover: { label: "Primary switches over", noun: "database" },
  "replica-down": { label: "One replica down", noun: "workload" },
  "runs-twice": { label: "Run twice for a moment", noun: "workload" },
};

/** Whether the finding only predicts what an upgrade normally does to workloads. */
export function isEffect({ objects = [] }: Finding): boolean {
  return objects.length > 0 && objects.every(({ effect }) => effect !== undefined);
}

/** The objects of each effect, by its label. Those on which others depend come first. */
export function groupEffects(
  findings: readonly Finding[],
): readonly { label: string; noun: string; objects: readonly FindingObject[] }[] {
  const all = findings.flatMap(({ objects = [] }) => objects);
  const waitForNode = all.filter(
    ({ effect }) => effect === "down-with-node" || effect === "no-room",
  );
  const downWithNode = new Set(waitForNode.map(idOf));
  const objects = all
    .filter((object) => object.effect !== "down" || !downWithNode.has(idOf(object)))
    .toSorted((left, right) => (sortKey(left) < sortKey(right) ? -1 : 1));
  const byEffect = groupBy(objects, ({ effect = "" }) => effect);
  return Object.entries(effects).flatMap(([effect, names]) => {
    const own = byEffect.get(effect);
    return own === undefined ? [] : { ...names, objects: own };
  });
}

function idOf({ kind = "", name }: FindingObject): string {
  return `${name} ${kind}`;
}

function sortKey(object: FindingObject): string {
  return `${object.provides === undefined ? 1 : 0} ${idOf(object)} ${object.node ?? ""}`;
}

/** `kube-system/coredns (DNS)`. */
export function labelOf({ name, provides }: FindingObject): string {
  return provides === undefined ? name : `${name} (${provides})`;
}

/**
 * One indented row for each effect, with as many names as fit. A row continues on up to two more lines, only
 * for the workloads on which others depend.
 */
export function effectTable(findings: readonly Finding[]): readonly string[] {
  const rows = groupEffects(findings).map(({ label, noun, objects }) => {
    const distinct = [...groupBy(objects, idOf).values()].map(([first]) => first);
    return {
      label,
      count: counted(distinct.length, noun),
      times: describeTimes(objects),
      objects: distinct,
    };
  });
  const labelWidth = Math.max(...rows.map(({ label }) => label.length));
  const digits = (count: string): number => count.indexOf(" ");
  const numberWidth = Math.max(...rows.map(({ count }) => digits(count)));
  return rows.flatMap(({ label, count, times, objects }) => {
    const number = " ".repeat(numberWidth - digits(count)) + count;
    const head = `  ${label.padEnd(labelWidth)}  ${number.padEnd(numberWidth + " workloads".length)}  `;
    return fitNames(objects, screenColumns - head.length, times && `${times}: `).map(
      (names, index) => (index === 0 ? head : " ".repeat(head.length)) + names,
    );
  });
}

/** `once`, `twice`, `2-4 times`: how often each of the objects pauses. Empty for other effects. */
function describeTimes(objects: readonly FindingObject[]): string {
  const counts = objects.flatMap(({ times }) => times ?? []);
  if (counts.length === 0) return "";
  const min = Math.min(...counts.map((each) => each.min));
  const max = Math.max(...counts.map((each) => each.max));
  if (min < max) return `${min}-${max} times`;
  return ["once", "twice"][max - 1] ?? `${max} times`;
}

const more = ", …";

function fitNames(objects: readonly FindingObject[], width: number, prefix: string): string[] {
  const lines: string[] = [];
  let line = "";
  for (const object of objects) {
    const longer = line === "" ? prefix + labelOf(object) : `${line}, ${labelOf(object)}`;
    if (line === "" || longer.length + more.length <= width) {
      line = longer;
    } else if (object.provides !== undefined && lines.length < 2) {
      lines.push(`${line},`);
      line = labelOf(object);
    } else {
      return [...lines, line + more];
    }
  }
  return [...lines, line];
}
