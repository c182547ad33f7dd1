// Posts the plan of STACK as a comment on the pull or merge request, or updates the earlier one.
// Fails if the upgrade is refused or the cluster is unreachable.
/* global AbortSignal, fetch */
import { spawnSync } from "node:child_process";

const { env } = process;
if (!env.STACK) {
  console.error("Nothing was run. Set the environment variable STACK to the name of a stack.");
  process.exit(1);
}

function github() {
  const issues = `${env.GITHUB_API_URL}/repos/${env.GITHUB_REPOSITORY}/issues`;
  return {
    headers: { authorization: `Bearer ${env.GITHUB_TOKEN}` },
    comments: `${issues}/${env.PULL_REQUEST}/comments`,
    edit: (id) => ["PATCH", `${issues}/comments/${id}`],
    isOwn: async ({ user }) => user?.login === "github-actions[bot]",
  };
}

function gitlab() {
  const comments = `${env.CI_API_V4_URL}/projects/${env.CI_PROJECT_ID}/merge_requests/${env.CI_MERGE_REQUEST_IID}/notes`;
  return {
    headers: { authorization: `Bearer ${env.GITLAB_TOKEN}` },
    comments,
    edit: (id) => ["PUT", `${comments}/${id}`],
    isOwn: async ({ author }) => author.id === (await send("GET", `${env.CI_API_V4_URL}/user`)).id,
  };
}

const platform = env.GITLAB_CI ? gitlab() : github();

async function send(method, url, body) {
  const response = await fetch(url, {
    method,
    headers: { ...platform.headers, "content-type": "application/json" },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(60_000),
  });
  if (!response.ok) throw new Error(`${method} ${url} returned HTTP ${response.status}`);
  return response.json();
}

/** Ignores other people's comments with the marker, because they could edit the plan. */
async function findComment(marker) {
  for (let page = 1; ; page++) {
    const comments = await send("GET", `${platform.comments}?per_page=100&page=${page}`);
    for (const comment of comments)
      if (comment.body.startsWith(marker) && (await platform.isOwn(comment))) return comment;
    if (comments.length < 100) return undefined;
  }
}

const { status, stdout } = spawnSync(
  "node_modules/.bin/pulumi-talos-upgrade",
  ["plan", "--stack", env.STACK, "--markdown"],
  { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] },
);
// 2 means that an upgrade is pending.
process.exitCode = status === 0 || status === 2 ? 0 : 1;

// Without this, the plan of an earlier commit would stay.
const plan = stdout || `There is no plan for \`${env.STACK}\`. See the log of the job.`;
const marker = `<!-- pulumi-talos-upgrade plan: ${env.STACK} -->`;
try {
  const earlier = await findComment(marker);
  const [method, url] = earlier ? platform.edit(earlier.id) : ["POST", platform.comments];
  await send(method, url, { body: `${marker}\n\n${plan}` });
} catch (error) {
  console.error(`Cannot post the plan: ${error.message}. Check that the token may write comments.`);
  process.exitCode = 1;
}
