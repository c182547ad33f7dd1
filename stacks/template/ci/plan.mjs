// Posts the plan of STACK as a comment on the pull or merge request, or updates the earlier one.
// Fails if the upgrade is refused or the cluster is unreachable.
/* global AbortSignal, fetch */
import { spawnSync } from "node:child_process";
import { setTimeout } from "node:timers/promises";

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

const maxAttempts = 4;
const maxWaitSeconds = 120;

/** Seconds until a rate limit ends, or undefined if the response is not one. GitHub also reports it with 403. */
function rateLimitSeconds({ status, headers }) {
  const isExhausted = headers.get("x-ratelimit-remaining") === "0";
  if (status !== 429 && !(status === 403 && (isExhausted || headers.has("retry-after"))))
    return undefined;
  if (headers.has("retry-after")) return Number(headers.get("retry-after")) || 0;
  return isExhausted ? Number(headers.get("x-ratelimit-reset")) - Date.now() / 1000 : 60;
}

async function send(method, url, body) {
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(url, {
      method,
      headers: { ...platform.headers, "content-type": "application/json" },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(60_000),
    });
    if (response.ok) return response.json();
    const failure = `${method} ${url} returned HTTP ${response.status}.`;
    const seconds = rateLimitSeconds(response);
    if (seconds === undefined)
      throw new Error(
        `${failure} ${response.status < 500 ? "Check that the token may write comments." : "Run the job again."}`,
      );
    if (attempt === maxAttempts || seconds > maxWaitSeconds)
      throw new Error(`${failure} The rate limit is exhausted. Run the job again later.`);
    await setTimeout(Math.max(1, seconds) * 1000);
  }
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

const { status, signal, error, stdout } = spawnSync(
  "node_modules/.bin/pulumi-talos-upgrade",
  ["plan", "--stack", env.STACK, "--markdown"],
  { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"], maxBuffer: Infinity },
);
// 2 means that an upgrade is pending.
process.exitCode = status === 0 || status === 2 ? 0 : 1;

/** The command prints its own errors as Markdown, so this is for one that has not started or not finished. */
function describeMissingPlan() {
  const cause = error?.message ?? (signal ? `ended by ${signal}` : `exit code ${status}`);
  const text = `There is no plan for \`${env.STACK}\`, because the command failed (${cause}).`;
  console.error(text);
  process.exitCode = 1;
  return `${text} See the log of the job.`;
}

// Without this, the plan of an earlier commit would stay.
const plan = status !== null && stdout ? stdout : describeMissingPlan();
const marker = `<!-- pulumi-talos-upgrade plan: ${env.STACK} -->`;
try {
  const earlier = await findComment(marker);
  const [method, url] = earlier ? platform.edit(earlier.id) : ["POST", platform.comments];
  await send(method, url, { body: `${marker}\n\n${plan}` });
} catch ({ message, cause }) {
  // fetch reports only "fetch failed", with the reason as its cause.
  console.error(
    `Cannot post the plan: ${message}${cause ? ` (${cause.message || cause.code})` : ""}`,
  );
  process.exitCode = 1;
}
