// Prints the stacks to run: one for each Pulumi.<stack>.yaml, or with BASE only those affected since that commit.
//   node ci/stacks.mjs                     a JSON list, for a matrix of GitHub Actions
//   node ci/stacks.mjs --gitlab <plan|up>  a GitLab child pipeline
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";

/** Any other file may affect every stack: the program, its dependencies, a profile or release data. */
const stackFileOrText = /^Pulumi\..+\.yaml$|\.md$/s;

function isAffectedSince(base) {
  if (!base) return () => true;
  const diff = ["diff", "--name-only", "--relative", "-z", base, "HEAD", "--"];
  const changed = new Set(String(execFileSync("git", diff)).split("\0").filter(Boolean));
  const isShared = [...changed].some((file) => !stackFileOrText.test(file));
  return (file) => isShared || changed.has(file);
}

function gitlabPipeline(job, stacks) {
  const jobs = stacks.map((stack) => [
    `${job} ${stack}`,
    { extends: `.${job}`, variables: { STACK: stack } },
  ]);
  // GitLab rejects a pipeline without jobs.
  const empty = [["no stacks", { extends: ".nothing" }]];
  return { include: "ci/gitlab-jobs.yml", ...Object.fromEntries(jobs.length > 0 ? jobs : empty) };
}

const stacks = readdirSync(".")
  .filter(isAffectedSince(process.env.BASE))
  .flatMap((file) => /^Pulumi\.(.+)\.yaml$/s.exec(file)?.[1] ?? [])
  .sort();

// The names become job names, variables and arguments.
const invalid = stacks.filter((stack) => !/^\w[\w.-]*$/.test(stack));
if (invalid.length > 0) {
  console.error(`Invalid stack names: ${JSON.stringify(invalid)}. Rename or remove their files.`);
  process.exit(1);
}

const [format, job] = process.argv.slice(2);
console.log(JSON.stringify(format === "--gitlab" ? gitlabPipeline(job, stacks) : stacks));
