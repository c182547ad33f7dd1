#!/usr/bin/env node
import { describeOldNode } from "../provider/errors/old-node";
import { allCommands } from "./all-commands";
import { runCommandLine } from "./command-line/run-command-line";

const problem = describeOldNode();
if (problem === undefined) {
  void runCommandLine(allCommands);
} else {
  console.error(problem);
  process.exitCode = 1;
}
