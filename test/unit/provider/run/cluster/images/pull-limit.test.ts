import assert from "node:assert/strict";
import { PortError, type TalosApi } from "../../../../../../provider/ports";
import { pullLimit } from "../../../../../../provider/run/cluster/images/pull-limit";
import { simulate } from "../../../../../simulation/simulate";

const [member, peer, worker] = ["demo-control-plane-1", "demo-control-plane-2", "demo-worker-1"];

const alarmed: Partial<TalosApi> = { etcdAlarms: () => Promise.resolve(["NOSPACE"]) };
const silent: Partial<TalosApi> = {
  etcdStatus: () => Promise.reject(new PortError({ kind: "unreachable", message: "timed out" })),
};

const rows: readonly {
  readonly title: string;
  readonly talos?: Partial<TalosApi>;
  readonly verifying?: string;
  readonly verified?: string;
  readonly onMember: number;
}[] = [
  { title: "etcd is healthy", onMember: 3 },
  { title: "a worker is being verified", verifying: worker, verified: worker, onMember: 3 },
  { title: "a member is being verified", verifying: peer, onMember: 1 },
  { title: "a member is in service, but not yet verified", verified: peer, onMember: 1 },
  { title: "etcd has an alarm", talos: alarmed, onMember: 1 },
  { title: "etcd does not respond", talos: silent, onMember: 1 },
];

describe("pullLimit", () => {
  for (const { title, talos, verifying, verified, onMember } of rows)
    it(`is ${onMember} on a control-plane node and 3 on a worker if ${title}`, async () => {
      const { start, settle } = simulate({ sim: { controlPlanes: 3, workers: 1 } });
      const begun = await start().begin();
      const run = {
        ...begun,
        ports: { ...begun.ports, talos: { ...begun.ports.talos, ...talos } },
      };
      if (verifying !== undefined) run.progress.nodes.startVerification(verifying);
      const limits = [member, worker].map((node) => pullLimit(run, node, verified));
      assert.deepEqual(await settle(Promise.all(limits)), [onMember, 3]);
    });
});
