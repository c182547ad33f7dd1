import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** A loopback port that refuses connections: the local end of a connection that stays open until `stop`. */
export async function refusingPort(): Promise<{
  readonly port: number;
  readonly stop: () => void;
}> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const near = connect(port, "127.0.0.1");
  const [[far]] = (await Promise.all([once(server, "connection"), once(near, "connect")])) as [
    [Socket],
    unknown,
  ];
  const stop = (): void => {
    near.destroy();
    far.destroy();
    server.close();
  };
  return { port: near.localPort ?? 0, stop };
}
