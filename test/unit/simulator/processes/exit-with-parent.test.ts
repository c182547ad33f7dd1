import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { waitUntil } from "../../../integration/wire/wait-until";

const program = join(__dirname, "../../../../simulator/processes/exit-with-parent.js");

/** Starts a process that starts another and prints its PID. */
const script = `
  const { spawn } = require("node:child_process");
  const { killOnExit } = require(process.argv[1]);
  const { pid } = spawn("sleep", ["60"], { detached: true, stdio: "ignore" });
  const cancel = killOnExit(pid);
  if (process.argv[2] === "off") cancel();
  console.log(pid);
  setInterval(() => undefined, 1e6);
`;

describe("killOnExit", () => {
  const startAndKill = async (...further: readonly string[]): Promise<number> => {
    const child = spawn(process.execPath, ["-e", script, program, ...further]);
    const [text] = (await once(child.stdout, "data")) as [Buffer];
    child.kill("SIGKILL");
    await once(child, "exit");
    return Number(text.toString("utf8"));
  };

  it("kills the child when its parent is killed", async () => {
    const pid = await startAndKill();
    await waitUntil("it is gone", () => !isAlive(pid));
  });

  it("leaves the child running after it is cancelled", async () => {
    const pid = await startAndKill("off");
    assert.equal(isAlive(pid), true);
    process.kill(pid, "SIGKILL");
  });
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
