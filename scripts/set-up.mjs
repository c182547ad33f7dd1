// Installs and builds what a command needs: node scripts/set-up.mjs <purpose>. Without a purpose it lists them.

// This check uses only old syntax. The rest is imported afterwards, since an old Node.js could not parse it.
const neededMajor = 26;
if (parseInt(process.versions.node, 10) < neededMajor) {
  console.error(
    `This project needs Node.js ${neededMajor} or newer; this is ${process.versions.node}.\n` +
      "Install the current long-term support release of Node.js and run the command again.",
  );
  process.exit(1);
}

const { runSetUp } = await import("./set-up/run-set-up.mjs");
process.exitCode = await runSetUp(process.argv[2]);
