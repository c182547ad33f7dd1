import type { Ports } from "../../provider/ports";
import { cordon, restoreCordon } from "../../provider/run/cluster/cordon/cordon";

/** Runs `body` on a cordoned node. */
export async function withCordon<T>(
  ports: Ports,
  node: string,
  body: () => Promise<T>,
): Promise<T> {
  let wasCordoned = true;
  try {
    wasCordoned = await cordon(ports, node);
    return await body();
  } finally {
    await restoreCordon(ports, node, { wasCordoned });
  }
}
