import { reportsAsMarkdown } from "../../../cli/report/report-markdown";
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { execa, execaSync } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import { tempDirectory } from "../../support/temp-directory";
import { serveComments } from "./support/comment-server";

const template = join(projectRoot(), "stacks", "template");

// test/integration/engine/many-clusters.slow.test.ts runs these scripts with the real commands.
describe("the CI scripts of the template", () => {
  let cwd: string;

  /** What a test has started. It is ended even if the test fails. */
  let cleanUps: (() => unknown)[];

  beforeEach(() => {
    cwd = tempDirectory();
    cleanUps = [];
  });

  afterEach(() => {
    for (const cleanUp of cleanUps) cleanUp();
  });

  function write(file: string, text: string): void {
    mkdirSync(dirname(join(cwd, file)), { recursive: true });
    writeFileSync(join(cwd, file), text, { mode: 0o755 });
  }

  const fake = (name: string, script: string): void => {
    write(`node_modules/.bin/${name}`, `#!/bin/sh\n${script}\n`);
  };

  function run([script = "", ...args]: readonly string[], variables: NodeJS.ProcessEnv = {}) {
    const PATH = [join(cwd, "node_modules", ".bin"), process.env["PATH"]].join(delimiter);
    const env = { PATH, STACK: "canary", RUNNER_TEMP: cwd, ...variables };
    const options = { cwd, env, extendEnv: false, reject: false };
    const job = execa(process.execPath, [join(template, "ci", script), ...args], options);
    cleanUps.push(() => job.kill("SIGKILL"));
    return job;
  }

  for (const script of ["plan.mjs", "up.mjs"])
    it(`${script} fails without STACK, and names the variable`, async () => {
      const { exitCode, stderr } = await run([script], { STACK: undefined });
      assert.equal(exitCode, 1);
      assert.match(stderr, /variable STACK/);
    });

  describe("stacks.mjs", () => {
    function commit(...files: readonly string[]): void {
      for (const file of files) write(file, files.join());
      const git = "git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false";
      execaSync("sh", ["-c", `git init -q && git add . && ${git} commit -qm change`], { cwd });
    }

    const changes = [
      { changed: "Pulumi.b.yaml", stacks: ["b"] },
      { changed: "Pulumi.yaml", stacks: ["a", "b"] },
      { changed: "__main__.py", stacks: ["a", "b"] },
      { changed: "topf.yaml", stacks: ["a", "b"] },
      { changed: "data/releases.json", stacks: ["a", "b"] },
      { changed: "README.md", stacks: [] },
    ];
    for (const { changed, stacks } of changes)
      it(`lists ${JSON.stringify(stacks)} after a change to ${changed}`, async () => {
        commit("Pulumi.yaml", "Pulumi.a.yaml", "Pulumi.b.yaml");
        commit(changed);
        const { stdout } = await run(["stacks.mjs"], { BASE: "HEAD^1" });
        assert.deepEqual(JSON.parse(stdout), stacks);
      });

    it("writes a GitLab job for each stack", async () => {
      write("Pulumi.eu-1.yaml", "");
      assert.deepEqual(JSON.parse((await run(["stacks.mjs", "--gitlab", "up"])).stdout), {
        include: "ci/gitlab-jobs.yml",
        "up eu-1": { extends: ".up", variables: { STACK: "eu-1" } },
      });
    });

    it("refuses names that are not plain words", async () => {
      const names = ["$HOME", "--help", "a\nb"];
      for (const name of names) write(`Pulumi.${name}.yaml`, "");
      const { exitCode, stdout, stderr } = await run(["stacks.mjs"]);
      assert.deepEqual([exitCode, stdout], [1, ""]);
      assert.ok(stderr.includes(JSON.stringify(names)), stderr);
    });
  });

  describe("plan.mjs", () => {
    for (const platform of ["GitHub", "GitLab"] as const)
      it(`posts one comment on ${platform}, and replaces it with a refusal that fails the job`, async () => {
        const marker = "<!-- pulumi-talos-upgrade plan: canary -->";
        const others = Array.from({ length: 100 }, () => ({ body: marker, isBot: false }));
        const server = await serveComments(platform, structuredClone(others));
        cleanUps.push(server.close);
        const pendingThenRefused = [
          { planCode: 2, exitCode: 0 },
          { planCode: 1, exitCode: 1 },
        ];
        for (const { planCode, exitCode } of pendingThenRefused) {
          fake("pulumi-talos-upgrade", `printf 'plan ${planCode}'; exit ${planCode}`);
          assert.equal((await run(["plan.mjs"], server.env)).exitCode, exitCode);
          const own = { body: `${marker}\n\nplan ${planCode}`, isBot: true };
          assert.deepEqual(server.comments, [...others, own]);
        }
      });

    for (const [script, cause] of [
      ["echo part; kill -9 $$", /SIGKILL/],
      ["exit 0", /exit code 0/],
      [undefined, /ENOENT/],
    ] as const)
      it(`fails, and posts ${cause.source} in place of a plan that is missing`, async () => {
        const server = await serveComments("GitHub");
        cleanUps.push(server.close);
        if (script !== undefined) fake("pulumi-talos-upgrade", script);
        assert.equal((await run(["plan.mjs"], server.env)).exitCode, 1);
        assert.match(server.comments[0]?.body ?? "", cause);
      });

    for (const [title, status, headers, isPosted] of [
      ["retries GitLab's rate limit", 429, { "retry-after": "1" }, true],
      ["retries GitHub's rate limit", 403, { "retry-after": "1" }, true],
      ["does not wait for a rate limit of an hour", 429, { "retry-after": "3600" }, false],
      ["does not retry a missing permission", 403, {}, false],
    ] as const)
      it(title, async () => {
        const server = await serveComments("GitHub", [], [{ status, headers }]);
        cleanUps.push(server.close);
        fake("pulumi-talos-upgrade", "echo plan");
        const { exitCode } = await run(["plan.mjs"], server.env);
        assert.deepEqual([exitCode, server.comments.length], isPosted ? [0, 1] : [1, 0]);
      });
  });

  describe("up.mjs", () => {
    // Finishes its node when the test creates the file `done`.
    const pulumi = `
      trap 'echo signal' INT TERM
      echo started
      while [ ! -e done ] && [ -e node_modules ]; do sleep 0.05; done
      echo '    Code: RUN_STOPPED'
      exit 1`;

    beforeEach(() => {
      fake("pulumi", pulumi);
      fake("pulumi-talos-upgrade", "echo report");
      // The fake pulumi outlives a killed script.
      cleanUps.push(() => write("done", ""));
    });

    const summary = (): string => readFileSync(join(cwd, "summary.md"), "utf8");

    const vaultError = [
      "error: getting stack configuration: Error making API request.",
      "",
      "URL: PUT https://user:hunter2@vault.example.org/v1/transit/decrypt/key",
      "Code: 403. Errors:",
      "",
      "* permission denied",
    ].join("\n");
    const denied = "cat denial >&2; exit 1";
    const healthy = `[ "$1" = up ] || echo '${JSON.stringify({
      deployment: { resources: [{ type: "pulumi-nodejs:dynamic/talos:Talos" }] },
    })}'`;
    const cause = /Code: 403[^]*permission denied/;
    const failedReads = [
      ["the report", healthy, denied, 0, cause],
      [
        "a report that explains itself",
        healthy,
        "echo '### No token'; exit 1",
        0,
        /^### No token/m,
      ],
      ["a report that is killed", healthy, "echo part; kill -9 $$", 0, /SIGKILL/],
      ["a report that is not installed", healthy, undefined, 0, /ENOENT/],
      ["the state", `[ "$1" = up ] || { ${denied}; }`, "echo report", 0, cause],
      ["a state that is no JSON", "echo '{ hunter2'", "echo report", 0, /stack export/],
      ["pulumi up, before its update", denied, "cat none", 1, cause],
      ["a pulumi that is killed", "kill -9 $$", "cat none", 1, /SIGKILL/],
      ["a pulumi that is not installed", undefined, "cat none", 1, /cannot run pulumi.*ENOENT/],
    ] as const;
    for (const [title, ofPulumi, ofReport, exitCode, expected] of failedReads)
      it(`gives the cause of a failure of ${title}, and claims no result`, async () => {
        write("denial", vaultError);
        write("none", reportsAsMarkdown([], 0));
        const scripts = { pulumi: ofPulumi, "pulumi-talos-upgrade": ofReport };
        for (const [name, script] of Object.entries(scripts))
          if (script === undefined) rmSync(join(cwd, "node_modules", ".bin", name));
          else fake(name, script);
        const variables = ofPulumi === undefined ? { PATH: cwd } : {};
        assert.equal((await run(["up.mjs"], variables)).exitCode, exitCode);
        assert.match(summary(), expected);
        assert.doesNotMatch(summary(), /Up to date|hunter2/);
      });

    const outage = {
      until: null,
      since: "2026-11-02T00:00:00Z",
      reason: "w-1 is not Ready",
    };
    const pause = { by: "bob@desk", reason: "freeze\n# @all" };
    const held = "    1 node is kept at Talos 1.13.0 by the setting nodes: w-1. (nodes-held)";
    const unreadable =
      "    error: A stack is unreadable.\n    Why: canray\n    Code: GATE_UNREADABLE\n    private";
    const outcomes = [
      {
        title: "a healthy cluster",
        outputs: { versionHistory: { outages: [{ ...outage, until: "2026-11-03T00:00:00Z" }] } },
        exitCode: 0,
        expected: /^\*\*Up to date.*`canary`\n$/,
      },
      {
        title: "an outage",
        outputs: { versionHistory: { outages: [outage] } },
        exitCode: 1,
        expected: /^\*\*Unhealthy[^]*w-1 is not Ready/,
      },
      {
        title: "a pause",
        outputs: { gate: { state: "waiting", pause } },
        exitCode: 0,
        expected: /^\*\*Not yet[^]*bob@desk: freeze\n {4}# @all/,
      },
      {
        title: "held nodes",
        log: held,
        exitCode: 0,
        expected: /^\*\*Kept back[^]*nodes: w-1/,
      },
      {
        title: "a blocker with a command",
        log: "    error: Talos has a problem: Run:\n      pulumi config rm a\n    (bare-pod)\n    private",
        pulumiCode: 1,
        exitCode: 1,
        expected: /pulumi config rm a\n +\(bare-pod\)\n$/,
      },
      {
        title: "a refusal",
        log: unreadable,
        pulumiCode: 1,
        exitCode: 1,
        expected: /^\*\*Failed.*`canary`[^]*canray\n.*GATE_UNREADABLE\n$/,
      },
      {
        title: "an error of Pulumi",
        log: "error: the stack is locked\nprivate",
        pulumiCode: 255,
        exitCode: 1,
        expected: /^\*\*Failed[^]*is locked\n$/,
      },
    ];
    for (const { title, outputs = {}, log = "", pulumiCode = 0, exitCode, expected } of outcomes)
      it(`exits with ${exitCode} and gives the cause for ${title}`, async () => {
        write("log", `Diagnostics:\n${log}\n`);
        const resources = [{ type: "pulumi-nodejs:dynamic/talos:Talos", outputs }];
        write("export", JSON.stringify({ deployment: { resources } }));
        fake("pulumi", `[ "$1" = up ] || exec cat "$2"; cat log; exit ${pulumiCode}`);
        write("report", reportsAsMarkdown([], 0));
        fake("pulumi-talos-upgrade", "cat report");
        assert.equal((await run(["up.mjs"])).exitCode, exitCode);
        assert.match(summary(), expected);
      });

    it("passes on only one signal, waits for pulumi and fails", async () => {
      const job = run(["up.mjs"]);
      await once(job.stdout, "data");
      job.kill("SIGINT");
      await once(job.stdout, "data");
      process.kill(job.pid ?? NaN, "SIGTERM");
      write("done", "");
      const { exitCode, stdout } = await job;
      assert.deepEqual([exitCode, stdout.match(/^signal$/gm)?.length], [1, 1]);
      assert.match(summary(), /Cancelled[^]*report/);
    });

    it("exits before GitHub kills its children, and waits for pulumi in the next step", async () => {
      const job = run(["up.mjs"], { GITHUB_ACTIONS: "true" });
      await once(job.stdout, "data");
      job.kill("SIGINT");
      assert.equal((await job).exitCode, 1);
      const next = run(["up.mjs", "--wait"], { GITHUB_ACTIONS: "true" });
      await once(next.stdout, "data");
      write("done", "");
      assert.match((await next).stdout, /^started\nsignal\n.*RUN_STOPPED/);
      assert.match(summary(), /Cancelled[^]*report/);
    });
  });
});
