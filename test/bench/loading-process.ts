/** The cost of loading a module after those before it. */
export interface LoadedModule {
  readonly name: string;
  readonly milliseconds: number;
  readonly processorMs: number;
}

const loaded = process.argv.slice(2).map((name): LoadedModule => {
  const used = process.cpuUsage();
  const started = performance.now();
  // The arguments name the modules to load.
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  require(name);
  const milliseconds = performance.now() - started;
  const { user, system } = process.cpuUsage(used);
  return { name, milliseconds, processorMs: (user + system) / 1000 };
});

process.stdout.write(JSON.stringify(loaded), () => {
  process.exit();
});
