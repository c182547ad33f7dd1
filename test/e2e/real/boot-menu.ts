import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

/** The VGA text buffer has a character and an attribute for each cell. */
const screen = { address: 0xb8000, columns: 80, rows: 25 };
/** Half an hour. */
const maxPolls = 3_600;

/** Waits for GRUB's menu on the machine in this directory, and boots the entry of a Talos version, as an operator would. */
export async function selectBootEntry(directory: string, version: string): Promise<void> {
  const findEntry = async (): Promise<number> => {
    const entries = (await readScreen(directory)).filter((row) => /[AB] - Talos/.test(row));
    return entries.length === 2 ? entries.findIndex((row) => row.includes(`v${version}`)) : -1;
  };
  let position = await findEntry();
  for (let polls = 0; position === -1; polls += 1) {
    assert.ok(polls < maxPolls, `no boot menu with Talos ${version} has appeared`);
    await setTimeout(500);
    position = await findEntry();
  }
  for (const data of position === 0 ? ["home", "ret"] : ["home", "down", "ret"])
    await execute(directory, "send-key", { keys: [{ type: "qcode", data }] });
}

async function readScreen(directory: string): Promise<readonly string[]> {
  const { address, columns, rows } = screen;
  const filename = join(directory, "log", "screen");
  await execute(directory, "pmemsave", { val: address, size: 2 * columns * rows, filename });
  const characters = (await readFile(filename)).filter((_, index) => index % 2 === 0);
  const text = Buffer.from(characters).toString("latin1");
  return Array.from({ length: rows }, (_, row) => text.slice(row * columns, (row + 1) * columns));
}

/** Runs a command of the QEMU Machine Protocol. */
async function execute(directory: string, command: string, values: object): Promise<void> {
  const socket = connect(join(directory, "qmp"));
  socket.write(JSON.stringify({ execute: "qmp_capabilities" }));
  socket.write(JSON.stringify({ execute: command, arguments: values, id: command }));
  try {
    for await (const line of createInterface({ input: socket })) {
      const { id, error } = JSON.parse(line) as { id?: string; error?: unknown };
      assert.equal(error, undefined);
      if (id === command) return;
    }
    assert.fail("QEMU has closed its monitor");
  } finally {
    socket.destroy();
  }
}
