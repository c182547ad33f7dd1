import { msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import type { Finding } from "../../model/plan";
import { describePressure } from "../../model/pressure";
import type { Facts } from "../facts";

/** Nodes that cannot keep their pods, or take those of a drained node. */
export function nodesUnderPressure({ snapshot, pods = [] }: Facts): readonly Finding[] {
  return snapshot.nodes.flatMap(({ name, pressure }): readonly Finding[] => {
    if (pressure === undefined) return [];
    const own = pods.filter(({ node }) => node === name);
    return [
      {
        code: "node-pressure",
        severity: "warning",
        node: name,
        message: `The node ${describePressure(pressure, own)}. The run waits for that to end before a drain. If it lasts, evicted pods may have nowhere to go.`,
        remedy: msg`Free the resource that it lacks. To see which: ${clusterCommand`kubectl describe node ${name}`}`,
      },
    ];
  });
}
