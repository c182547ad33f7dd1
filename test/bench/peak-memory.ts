import { writeFileSync } from "node:fs";
import { join } from "node:path";

// Preloaded into every Node.js process of a command. Pulumi kills its providers, so the exit event is not enough.
function record(): void {
  const file = join(process.env.BENCH_PEAK_DIRECTORY ?? "", String(process.pid));
  writeFileSync(file, String(process.resourceUsage().maxRSS * 1024));
}

setInterval(record, 20).unref();
process.on("exit", record);
