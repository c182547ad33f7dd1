const requiredMajor = 26;

/** npm only warns about `engines`, and a missing built-in would otherwise fail in the middle of an upgrade. */
export function describeOldNode(version = process.versions.node): string | undefined {
  if (Number.parseInt(version, 10) >= requiredMajor) return undefined;
  return (
    `pulumi-talos-upgrade needs Node.js ${requiredMajor} or newer; this is ${version}. Nothing was changed.\n` +
    `Do next: install Node.js ${requiredMajor}, or select it in the settings of your CI job, and run the command again.`
  );
}
