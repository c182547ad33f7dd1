import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { dirname } from "node:path";
import { fail, succeed } from "../../integration/engine/support/engine";
import { monitoring } from "./applications";
import { type Kubectl, until, useRealNodes } from "./checked-upgrades";
import { whileWriting } from "./database-client";
import {
  controlPlaneNames,
  countSwitchovers,
  installDatabase,
  installOperator,
  otherTalos,
  untilReady,
} from "./install-database";
import { longestMs } from "./real-cluster";

/** Starts nodes with CoreDNS and the CloudNativePG operator. */
function useApplications(size: string, allow: readonly string[] = []) {
  const real = useRealNodes("--nodes", size, "--talos", "1.13.0,1.13.4", "--applications");
  let kubectlOfDatabase: Kubectl | undefined;

  before(() => installOperator(real()));

  afterEach(async () => {
    await kubectlOfDatabase?.("delete cluster/db service/primary");
    kubectlOfDatabase = undefined;
  });

  async function createDatabase(namespace: string, hosts: readonly string[]): Promise<Kubectl> {
    kubectlOfDatabase = await installDatabase(real(), namespace, hosts);
    return kubectlOfDatabase;
  }

  /** Requests the Talos version that the nodes do not run, and returns a function that installs it. */
  async function requestOtherTalos(settings: object = {}) {
    const { nodes, upgrades } = real();
    const wanted = { talos: await otherTalos(real()), kubernetes: "1.35.0" };
    upgrades.request(wanted, { allow: [`downgrade@${wanted.talos}`, ...allow], ...settings });
    return async (): Promise<void> => {
      const writes = await whileWriting(nodes, () =>
        upgrades.checked(wanted, async () => succeed(await upgrades.up().ended)),
      );
      console.error("writes to PostgreSQL:", JSON.stringify(writes));
      assert.ok(writes.acknowledged > 0);
      assert.equal(writes.lost, 0);
    };
  }

  async function preview() {
    const outcome = await real().upgrades.engine.run("dev", "preview");
    console.error(outcome.output);
    return outcome;
  }

  return { real, createDatabase, requestOtherTalos, preview };
}

describe("an upgrade of real Talos nodes with PostgreSQL", function () {
  this.timeout(longestMs);
  const { real, createDatabase, requestOtherTalos, preview } = useApplications("3+1");

  it("loses no row of three instances, and keeps its silence while the monitoring is drained", async () => {
    const watch = await real().upgrades.inNamespace("monitoring");
    await watch("apply -f -", monitoring);
    const kubectl = await createDatabase("three", controlPlaneNames);
    await watch("wait deployments --all --for=condition=Available --timeout=10m");
    const prometheus = {
      url: "http://prometheus.monitoring.svc:9090",
      query: 'up{job="self"}',
      expect: { above: 0 },
    };
    const alertmanager = "http://alertmanager.monitoring.svc:9093";
    const upgrade = await requestOtherTalos({
      healthChecks: [{ prometheus }],
      silences: [{ alertmanager, matchers: ["alertname=KubeNodeNotReady"] }],
    });
    assert.doesNotMatch(succeed(await preview()).output, /local-volume/);
    const pods = async () => (await watch("get pods --output=name")).trim().split("\n");
    const before = await pods();

    await upgrade();
    await untilReady(kubectl, 3);
    assert.equal(await countSwitchovers(kubectl), 1);
    assert.deepEqual(
      (await pods()).filter((pod) => before.includes(pod)),
      [],
    );
    // The new pod started without silences, so the run has recreated its own, and then ended it.
    const path = "/api/v1/namespaces/monitoring/services/alertmanager:9093/proxy/api/v2/silences";
    const silences = JSON.parse(await watch(`get --raw ${path}`)) as { status: object }[];
    assert.deepEqual(
      silences.map(({ status }) => status),
      [{ state: "expired" }],
    );
    await watch("delete deployments --all");
  });

  it("refuses one instance, and finishes after the printed remedy", async () => {
    await createDatabase("one", ["worker-1"]);
    const upgrade = await requestOtherTalos();
    const [remedy = ""] =
      /kubectl patch clusters\.\S+ db [^']+'[^']+'/.exec(fail(await preview())) ?? [];
    const { access } = real().upgrades;
    execSync(remedy, { env: { PATH: dirname(access.kubectl), KUBECONFIG: access.kubeconfig } });
    await until("the preview to pass", async () => (await preview()).exitCode === 0);
    await upgrade();
  });

  it("drains no node while a replica is not ready", async () => {
    const kubectl = await createDatabase("fenced", controlPlaneNames);
    await kubectl('annotate cluster/db cnpg.io/fencedInstances=["db-3"]');
    await untilReady(kubectl, 2);
    await requestOtherTalos({ drain: { waitSeconds: 30 } });
    const output = fail(await real().upgrades.up().ended);
    assert.match(output, /fenced\/db/);
    assert.doesNotMatch(output, /Draining/);
    await kubectl("annotate cluster/db cnpg.io/fencedInstances-");
    await untilReady(kubectl, 3);
    succeed(await preview());
  });
});

describe("an upgrade of a single real Talos node with PostgreSQL", function () {
  this.timeout(longestMs);
  const { createDatabase, requestOtherTalos } = useApplications("1+0", ["control-plane-downtime"]);

  it("loses no row", async () => {
    const kubectl = await createDatabase("single", ["controlplane-1"]);
    const upgrade = await requestOtherTalos();
    await upgrade();
    await untilReady(kubectl, 1);
  });
});
