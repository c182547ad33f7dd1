import { generateKeyPairSync } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { request } from "node:https";
import { join } from "node:path";
import { liveApiServers } from "../kubernetes-api/kubernetes-api";
import type { SimulatedClock } from "../cluster/clocks";
import type { SimulatedCluster } from "../cluster/types";
import { freePorts, type RealProcess, realProcess } from "./real-process";

export interface RealKubeApiserver {
  /** Such as `https://127.0.0.1:6443`. */
  readonly server: string;
  readonly process: RealProcess;
  /** Resolves when it is ready to serve. */
  ready(): Promise<void>;
}

interface RealKubeApiserverOptions {
  /** Path of the kube-apiserver binary. */
  readonly program: string;
  /** An empty directory for keys and logs, which the caller removes. */
  readonly directory: string;
  readonly etcdUrls: readonly string[];
  /** In PEM: its serving certificate for 127.0.0.1, and the client CA. */
  readonly identity: {
    readonly authority: string;
    readonly certificate: string;
    readonly privateKey: string;
  };
  /** Additional flags. */
  readonly flags?: readonly string[];
  /** Real time. */
  readonly clock: SimulatedClock;
}

/** Starts a real API server on loopback, without controllers, and waits until it serves. */
export async function startRealKubeApiserver(
  options: RealKubeApiserverOptions,
): Promise<RealKubeApiserver> {
  const [port = 0] = await freePorts(1);
  const files = await writeKeys(options);
  const process = realProcess({
    program: options.program,
    arguments: [
      `--etcd-servers=${options.etcdUrls.join(",")}`,
      ...["--bind-address=127.0.0.1", `--secure-port=${String(port)}`],
      `--tls-cert-file=${files.certificate}`,
      `--tls-private-key-file=${files.privateKey}`,
      `--client-ca-file=${files.authority}`,
      "--service-account-issuer=https://localhost",
      `--service-account-key-file=${files.serviceAccounts}`,
      `--service-account-signing-key-file=${files.serviceAccounts}`,
      "--authorization-mode=RBAC",
      // Without controllers there is no service account for pods.
      "--disable-admission-plugins=ServiceAccount",
      "--service-cluster-ip-range=10.96.0.0/16",
      `--cert-dir=${options.directory}`,
      ...(options.flags ?? []),
    ],
    logPath: join(options.directory, "log"),
  });
  process.start();
  const server = `https://127.0.0.1:${String(port)}`;
  const ready = (): Promise<void> => untilReady(options, server);
  try {
    await ready();
  } catch (error) {
    await process.kill();
    throw error;
  }
  return { server, process, ready };
}

async function writeKeys({ directory, identity }: RealKubeApiserverOptions) {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const { privateKey } = generateKeyPairSync("rsa", {
    modulusLength: 2048,
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const write = async (name: string, text: string): Promise<string> => {
    const path = join(directory, name);
    await writeFile(path, text, { mode: 0o600 });
    return path;
  };
  return {
    authority: await write("authority.pem", identity.authority),
    certificate: await write("certificate.pem", identity.certificate),
    privateKey: await write("key.pem", identity.privateKey),
    serviceAccounts: await write("service-accounts.pem", privateKey),
  };
}

const startupTimeoutMs = 120_000;

async function untilReady(
  { clock, identity }: RealKubeApiserverOptions,
  server: string,
): Promise<void> {
  const latest = clock.now() + startupTimeoutMs;
  while (clock.now() < latest) {
    if ((await statusOf(`${server}/readyz`, identity.authority)) === 200) return;
    await new Promise<void>((resolve) => clock.after(100, resolve));
  }
  throw new Error("The API server did not become ready.");
}

function statusOf(url: string, authority: string): Promise<number | undefined> {
  return new Promise((resolve) => {
    const sent = request(url, { ca: authority, agent: false, timeout: 5_000 }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    sent.on("timeout", () => sent.destroy());
    sent.on("error", () => {
      resolve(undefined);
    });
    sent.end();
  });
}

/**
 * Runs the API server on one node at a time. It is killed when that node goes down, and restarts on the next one.
 * Returns a stop function.
 */
export function apiserverOnNode(
  sim: SimulatedCluster,
  { process }: Pick<RealKubeApiserver, "process">,
): () => void {
  let holder = liveApiServers(sim)[0]?.name;
  let isStopped = false;
  const follow = (): void => {
    if (isStopped) return;
    if (sim.nodes.get(holder ?? "")?.isUp !== true) {
      if (process.isRunning()) {
        void process.kill().then(follow);
        return;
      }
      holder = liveApiServers(sim)[0]?.name;
    }
    if (holder !== undefined) process.start();
  };
  sim.listeners.add(follow);
  return () => {
    isStopped = true;
    sim.listeners.delete(follow);
  };
}
