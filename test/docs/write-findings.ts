import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { escapeMarkdown, formatMarkdown, table, withSection } from "../../scripts/markdown";
import { projectRoot } from "../../scripts/project-root";
import { readPage } from "../support/manual";
import { accessSamples, upgraderSamples } from "./findings/access";
import { etcdSamples } from "./findings/etcd";
import { findingGuides } from "./findings/guides";
import { kubernetesSamples } from "./findings/kubernetes";
import { nodeSamples } from "./findings/nodes";
import { rehearsalSamples } from "./findings/rehearsal";
import { conditionSamples, runSamples } from "./findings/runs";
import type { SampleFinding, Samples } from "./findings/sample";
import { storageSamples } from "./findings/storage";
import { talosSamples } from "./findings/talos";
import { workloadSamples } from "./findings/workloads";

export const findingsPath = "docs/findings.md";

/** The sections of the page, by title. */
export const sections = {
  "Drains and workloads": workloadSamples,
  Storage: storageSamples,
  etcd: etcdSamples,
  Nodes: nodeSamples,
  "Talos versions and images": talosSamples,
  Kubernetes: kubernetesSamples,
  "Access and environment": accessSamples,
  "Other upgraders": upgraderSamples,
  "Runs, rollbacks and `allow`": runSamples,
  "Health checks, gates and windows": conditionSamples,
  Rehearsal: rehearsalSamples,
} satisfies Record<string, Samples>;

/** The page with the current message of each finding. */
export async function findingsPage(): Promise<string> {
  const tables = Object.entries(sections).map(async ([title, samples]) => {
    const rows = (await findingsOfSamples(samples)).map(describeFinding);
    return `## ${title}\n\n${table(["Code", "Severity", "Example"], rows)}`;
  });
  const text = (await Promise.all(tables)).join("\n\n");
  return formatMarkdown(withSection(readPage(findingsPath), "findings", text));
}

/** The finding of each sample. */
export function findingsOfSamples(samples: Samples): Promise<readonly SampleFinding[]> {
  const findings = Object.entries(samples).map(async ([code, sample]) => {
    const all = await sample();
    const finding = all.find((each) => each.code === code);
    if (finding !== undefined) return finding;
    const others = all.map((each) => each.code).join(", ") || "no finding";
    throw new Error(`The sample of ${code} in test/docs/findings produces only ${others}.`);
  });
  return Promise.all(findings);
}

function describeFinding({ code, severity, node, message }: SampleFinding): readonly string[] {
  const guide = Object.keys(findingGuides).find((link) => findingGuides[link]?.includes(code));
  const text = node && !message.includes(node) ? `[${node}] ${message}` : message;
  return [
    guide === undefined ? `\`${code}\`` : `[\`${code}\`](${guide})`,
    severity,
    escapeMarkdown(text.replace(/\s+/g, " ")),
  ];
}

if (require.main === module)
  void findingsPage().then((page) => writeFile(join(projectRoot(), findingsPath), page));
