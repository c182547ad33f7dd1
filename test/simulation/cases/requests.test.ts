import assert from "node:assert/strict";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { armFault } from "../../../simulator/cluster/faults";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import { openCluster } from "../../../provider/lifecycle/connect/open-cluster";
import { systemFiles } from "../../../provider/adapters/system/files";
import { type Simulator, startSimulator } from "../../../simulator/start-simulator";
import { tempDirectory } from "../../support/temp-directory";
import { assertDone, assertRuns } from "../assertions";
import { simulate } from "../simulate";
import { assertLike } from "../../support/assert-like";
import { buildRequest } from "../../support/request-builder";
import { lenientClock } from "../../unit/provider/lifecycle/support/lenient-clock";
import { previewOn } from "./case-cluster";

describe("an upgrade of only one component that is incompatible with the other", () => {
  const tooOld = { talosVersion: "1.12.0", kubernetesVersion: "1.30.4" };
  const tooNew = { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" };

  it("of Talos says that upgradeType must change, too", async () => {
    const request = { upgradeType: "os", talosVersion: "1.13.0" };
    const { failures } = await previewOn(tooOld, request);
    const [{ reason } = { reason: "" }, ...more] = failures;
    assert.deepEqual(more, []);
    assert.match(reason, /\(TALOS_REFUSES_KUBERNETES\)$/);
    assert.match(
      reason,
      / upgradeType: "both" and kubernetesVersion: "1\.31\.14" with:\n +pulumi config set /,
    );
    const advised = { ...request, upgradeType: "both", kubernetesVersion: "1.31.14" };
    assert.deepEqual((await previewOn(tooOld, advised)).failures, []);
  });

  it("of Kubernetes suggests a version for the running Talos, or changing upgradeType", async () => {
    const request = { upgradeType: "k8s", kubernetesVersion: "1.36.1", talosVersion: "1.13.0" };
    const { failures } = await previewOn(tooNew, request);
    const [{ reason } = { reason: "" }] = failures;
    assert.match(reason, /\(KUBERNETES_UNSUPPORTED\)$/);
    assert.match(reason, /upgradeType "k8s" does not change Talos/);
    const advised = /upgradeType: "both" and talosVersion: "(.+?)"/;
    const [, talosVersion = ""] = advised.exec(reason) ?? [];
    const releases = { talos: [talosVersion] };
    const both = { ...request, upgradeType: "both", talosVersion };
    assert.deepEqual((await previewOn({ ...tooNew, releases }, both)).failures, []);
  });
});

describe("a malformed installer image", () => {
  const schematic = "613e1592b2da41ae5e265e8789429f22e121aab91cb4deb6bc3c0b6262961245";
  const factory = "factory.talos.dev/metal-installer";
  const digest = `sha256:${"ab".repeat(32)}`;

  /** The nodes have this schematic, but their public image does not name it. */
  const preview = (installerImage: string) =>
    previewOn(
      {
        talosVersion: "1.12.0",
        kubernetesVersion: "1.34.1",
        schematic: { id: schematic, extensions: [], factory: "factory.talos.dev" },
      },
      { talosVersion: "1.13.0", kubernetesVersion: "1.34.1", installerImage },
    );

  const failureOf = async (installerImage: string): Promise<string> => {
    const [failure, ...more] = (await preview(installerImage)).failures;
    assert.ok(failure);
    assert.deepEqual(more, []);
    return failure.reason;
  };

  it("with a URL scheme gets the advice to remove it", async () => {
    const reason = await failureOf(`https://${factory}/${schematic}:v1.13.0`);
    assert.match(reason, /^installerImage .*write it without https:\/\/$/);
  });

  it("without its schematic is reported", async () => {
    for (const image of ["factory.talos.dev/installer/", "factory.talos.dev/installer/:v1.13.0"]) {
      assertLike(await failureOf(image), "installerImage … slash …");
    }
  });

  it("with the tag of another version, or with only a digest, is accepted after the advice", async () => {
    for (const ending of [":v1.12.0", ":latest", `@${digest}`, `:v1.12.0@${digest}`]) {
      const reason = await failureOf(`${factory}/${schematic}${ending}`);
      const [, advised = ""] = /installerImage: "(.+?)"/.exec(reason) ?? [];
      assert.ok(advised.startsWith(`${factory}/${schematic}:v1.13.0`), reason);
      assert.deepEqual((await preview(advised)).failures, []);
    }
  });
});

describe("Kubernetes images that are pinned by digest", () => {
  const sim = {
    ...{ talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
    kubernetesDigest: `sha256:${"0c1e".repeat(16)}`,
  };
  const request = { talosVersion: "1.12.0", kubernetesVersion: "1.35.1" };

  it("get a note in the preview that their digests are dropped", async () => {
    const { failures, lines } = await previewOn(sim, request);
    assert.deepEqual(failures, []);
    assert.equal(lines.filter((line) => line.includes("(kubernetes-digest-dropped)")).length, 1);
  });

  it("are upgraded also by a talosctl that takes the digest for their version", async () => {
    const simulation = simulate({ sim, request, talosctlVersion: "1.12.0" });
    assertDone(await simulation.start().run());
    assertRuns(simulation.sim, request);
  });
});

describe("a preview while etcd cannot tolerate the loss of a node", () => {
  for (const [kind, expected] of [
    // For these there is nothing to add, remove or allow.
    ["etcd-learner", /learner.*Wait .*promotes/],
    ["etcd-alarm", /out of space \(alarm on demo-control-plane-3\)[^]*talosctl etcd defrag/],
  ] as const)
    it(`reports ${kind} once, with a remedy`, async () => {
      const { failures } = await previewOn(
        { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
        { talosVersion: "1.12.4", kubernetesVersion: "1.34.1" },
        (sim) => {
          armFault(sim, { kind, node: "demo-control-plane-3" });
        },
      );
      assert.equal(failures.length, 1, failures.map(({ reason }) => reason).join("\n"));
      assert.match(failures[0]?.reason ?? "", expected);
    });
});

interface Kubeconfig {
  readonly clusters: { cluster: Record<string, unknown> }[];
  readonly users: { user: Record<string, unknown> }[];
}

/** The text of a Pulumi Output that was put into a string. */
const output = "<pulumi.output.Output object at 0x7f00deadbeef>";

describe("a kubeconfig that cannot be used", () => {
  const directory = tempDirectory();
  let simulator: Simulator;

  before(async () => {
    const sim = { controlPlanes: 1, workers: 0, workloads: [] };
    simulator = await startSimulator({ sim, directory });
  });

  after(() => {
    simulator.stop();
  });

  /** The error of opening the cluster with a changed kubeconfig. */
  const errorWith = async (change: (kubeconfig: Kubeconfig) => void): Promise<UpgradeError> => {
    const kubeconfig = parse(simulator.kubeconfig) as Kubeconfig;
    change(kubeconfig);
    const request = buildRequest({
      talosconfig: { kind: "path", path: simulator.talosconfigPath },
      kubeconfig: { kind: "content", content: stringify(kubeconfig) },
    });
    const ports = { clock: lenientClock, files: systemFiles };
    const error: unknown = await openCluster(request, ports).then(
      (cluster) => {
        cluster.close();
      },
      (thrown: unknown) => thrown,
    );
    assert.ok(error instanceof UpgradeError);
    assert.equal(error.code, "KUBECONFIG_UNREADABLE", error.message);
    assert.match(error.message, /^The kubeconfig .*\n/);
    assert.match(error.message, /\nDo next: Correct .*omit/);
    return error;
  };

  it("names the field with an invalid value", async () => {
    for (const [field, holder, kind] of [
      ["client-key-data", "user", "private key"],
      ["client-certificate-data", "user", "certificate"],
      ["certificate-authority-data", "cluster", "certificate"],
    ] as const) {
      const { message } = await errorWith(({ users, clusters }) => {
        for (const each of users) if (holder === "user") each.user[field] = output;
        for (const each of clusters) if (holder === "cluster") each.cluster[field] = output;
      });
      assert.ok(message.includes(`${field} is not a base64-encoded PEM ${kind}`), message);
    }
  });

  const withPlugin = (command: string, args: readonly string[]) => (kubeconfig: Kubeconfig) => {
    const apiVersion = "client.authentication.k8s.io/v1beta1";
    for (const each of kubeconfig.users) each.user = { exec: { apiVersion, command, args } };
  };

  it("names its credential plugin if that is not installed", async () => {
    const { message } = await errorWith(withPlugin("kubelogin-of-nobody", ["get-token"]));
    assert.match(message, /its credential plugin kubelogin-of-nobody is not installed here/);
  });

  it("reports the error of its credential plugin", async () => {
    const program = `console.error("Your session has expired."); process.exit(1)`;
    const { message } = await errorWith(withPlugin(process.execPath, ["-e", program]));
    assert.match(message, /its credential plugin \S+ failed: Your session has expired\./);
  });

  it("names a missing file that it refers to", async () => {
    const { message } = await errorWith(({ users }) => {
      for (const each of users) each.user = { tokenFile: join(directory, "no-token") };
    });
    assert.match(message, /no such file or directory, \w+ '.*no-token'/);
  });
});
