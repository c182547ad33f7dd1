// New releases of Talos' add-ons, which the next Kubernetes hop rolls out.
import { mkdir, realpath, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { execa } from "execa";
import { projectRoot } from "../../../scripts/project-root";
import { runTalosctl } from "../accept/commands";
import { requireSuccess } from "./checked-upgrades";
import { kubernetesReleases } from "./defaults";
import type { ApplicationCluster } from "./install-database";

const { running, nextPatch } = kubernetesReleases;

/** A script that replaces a binary in the image of the next kube-proxy. */
interface ProxyFault {
  readonly name: string;
  readonly path: string;
  readonly script: string;
}

/** It starts and is ready, but cannot write its rules. */
const cannotSync: ProxyFault = {
  name: "cannot-sync",
  path: "usr/local/sbin/nft",
  script: `#!/bin/sh
[ "$*" != "-f -" ] || { echo "Segmentation fault" >&2; exit 139; }
exec /usr/sbin/nft "$@"
`,
};

/** It writes no rules, opens no port, and exits 25 s after each start. */
export const crashesLate: ProxyFault = {
  name: "crashes-late",
  path: "usr/local/bin/kube-proxy",
  script: "#!/bin/sh\nsleep 25\nexit 1\n",
};

/** Moves kube-proxy to a repository whose next patch has the fault. The result moves it back. */
export async function breakNextProxy(
  cluster: ApplicationCluster,
  { name, path, script }: ProxyFault = cannotSync,
): Promise<() => Promise<void>> {
  const fault = join(cluster.nodes.directory, "config", name);
  await mkdir(dirname(join(fault, path)), { recursive: true });
  await writeFile(join(fault, path), script, { mode: 0o755 });

  const repository = `${name}/kube-proxy`;
  const image = (version: string, ...layers: readonly string[]): Image => ({
    name: `${repository}:v${version}`,
    layers: ["debian", `layers/kubernetes-${version}`, ...layers],
  });
  await addImages(cluster, [image(running), image(nextPatch, fault)]);
  await moveProxy(cluster, repository);
  return () => moveProxy(cluster, "kube-proxy");
}

async function moveProxy(cluster: ApplicationCluster, repository: string): Promise<void> {
  const image = `registry.k8s.io/${repository}`;
  await configure(cluster, { proxy: { image: `${image}:v${running}` } });
  const command = [
    ...["--nodes", cluster.nodes.controlPlanes[0] ?? "", "upgrade-k8s", "--to", running],
    ...["--proxy-image", image, "--upgrade-kubelet=false", "--pre-pull-images=false"],
  ];
  await requireSuccess(runTalosctl(cluster.upgrades.access, command, { seconds: 600 }));
}

export const workingCoreDns: Image = {
  name: "coredns/coredns:v1.15.0",
  layers: ["layers/traffic-coredns"],
  entrypoint: ["/coredns"],
};

export const crashingCoreDns: Image = {
  ...workingCoreDns,
  name: "coredns/coredns:v1.15.1",
  entrypoint: ["/coredns", "-removed-flag"],
};

/** Changes the image in Talos' manifest, but not in the Deployment, as a Talos upgrade does. The result undoes that. */
export async function shipCoreDns(
  cluster: ApplicationCluster,
  image: Image,
): Promise<() => Promise<void>> {
  await addImages(cluster, [image]);
  await configure(cluster, { coreDNS: { image: `registry.k8s.io/${image.name}` } });
  return () => configure(cluster, { coreDNS: { $patch: "delete" } });
}

async function configure({ nodes, upgrades }: ApplicationCluster, cluster: object): Promise<void> {
  const flags = ["--mode=no-reboot", `--patch=${JSON.stringify({ cluster })}`];
  await upgrades.talosctl(nodes.controlPlanes, "patch", "machineconfig", ...flags);
}

interface Image {
  readonly name: string;
  /** Directories, absolute or in the build cache. */
  readonly layers: readonly string[];
  readonly entrypoint?: readonly string[];
}

async function addImages(
  { upgrades }: ApplicationCluster,
  images: readonly Image[],
): Promise<void> {
  const cache = resolve(await realpath(upgrades.access.talosctl), "../..");
  const described = images.map(({ name, layers, entrypoint }) => ({
    names: [name],
    layers: layers.map((layer) => resolve(cache, layer)),
    config: { Entrypoint: entrypoint },
  }));
  const builder = join(projectRoot(), "test/e2e/real/nodes/image.mjs");
  await execa(process.execPath, [builder, join(cache, "images")], {
    input: JSON.stringify(described),
  });
}
