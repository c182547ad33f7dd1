import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type SignRequest } from "../../../../simulator/pki/access";
import { nodeAt, titleOf, useWireCluster, type WirePair } from "../wire-cluster";

const hour = 3_600_000;
const ended = {
  notBefore: new Date(Date.now() - 2 * hour),
  notAfter: new Date(Date.now() - hour),
};

/** Wrong credentials and targets. */
export function refusalSuite(pair: WirePair): void {
  describe(`${titleOf(pair)} is refused`, () => {
    const cluster = useWireCluster(pair);
    const address = (): string => nodeAt(cluster().controlPlanes, 0).address;
    /** Arguments that use a talosconfig with another certificate. */
    const by = async (request: SignRequest): Promise<readonly string[]> => {
      const path = join(cluster().scratch, "other-talosconfig");
      await writeFile(path, await cluster().simulator.sign(request), { mode: 0o600 });
      return ["--talosconfig", path, "-n", address()];
    };

    for (const [name, request] of [
      ["a certificate of another authority", { isByStranger: true }],
      ["an expired certificate", { validity: ended }],
    ] as const)
      it(`with ${name}`, async () => {
        const stderr = await cluster().fails("version", ...(await by(request)));
        assert.match(stderr, /code = Unavailable/);
      });

    it("as os:reader for commands that need os:admin", async () => {
      const reader = await by({ roles: ["os:reader"] });
      await cluster().succeeds("version", ...reader);
      const denied = /code = PermissionDenied desc = not authorized/;
      assert.match(await cluster().fails("get mc", ...reader), denied);
      assert.match(await cluster().fails("rollback", ...reader), /not authorized/);
    });

    it("for a node that does not exist, while the others respond", async () => {
      assert.match(await cluster().fails("version -n 10.5.0.99"), /code = Unavailable/);
      // Up to 1.13 a failure of some nodes is a warning (v1.13.9 cmd/talosctl/cmd/talos/version.go).
      const both = await cluster().succeeds(`version -n ${address()},10.5.0.99`);
      assert.match(both.stdout, new RegExp(`NODE: +${address().replaceAll(".", "\\.")}`));
      assert.match(both.stderr, /\* 10\.5\.0\.99: rpc error: code = Unavailable/);
    });

    it("for etcd commands on a worker", async () => {
      const worker = nodeAt(cluster().workers, 0).address;
      assert.match(
        await cluster().fails(`etcd status -n ${worker}`),
        /code = Unimplemented desc = etcd status is only available on control plane nodes/,
      );
    });
  });
}
