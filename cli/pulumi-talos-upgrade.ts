#!/usr/bin/env node
import { allCommands } from "./all-commands";
import { runCommandLine } from "./command-line/run-command-line";

void runCommandLine(allCommands);
