import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { kubernetesInspection } from "../../../../../provider/adapters/kubernetes/kubernetes-inspection";
import {
  readInCluster,
  readKubeconfig,
  readOwnPod,
  readTalosconfig,
} from "../../../../../provider/lifecycle/connect/read-access";
import { ownNode } from "../../../../../provider/preflight/rules/access";
import { systemClock } from "../../../../../provider/adapters/system/clock";
import { systemFiles } from "../../../../../provider/adapters/system/files";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";
import { startSimulator } from "../../../../../simulator/start-simulator";
import { createCluster } from "../../../../../simulator/cluster/create-cluster";
import { podToken } from "../../../../../simulator/cluster/kubernetes/pods";
import { virtualClock } from "../../../../../simulator/cluster/clocks";
import { parseKubeconfig } from "../../../../../provider/adapters/kubernetes/kubeconfig";
import { buildFacts } from "../../../../support/facts-builder";
import { tempDirectory } from "../../../../support/temp-directory";
import { talosconfigText } from "../support/talosconfig-text";

const ports = { files: systemFiles, clock: { now: () => Date.parse("2030-01-01T00:00:00Z") } };

describe("reading credentials", () => {
  let scratch: string;
  const content = (text: string) => ({ kind: "content", content: text }) as const;
  const path = (name: string) => ({ kind: "path", path: join(scratch, name) }) as const;

  beforeEach(() => {
    scratch = tempDirectory();
  });

  it("accepts content and a path", async () => {
    const text = await talosconfigText();
    writeFileSync(join(scratch, "talosconfig"), text);
    for (const talosconfig of [content(text), path("talosconfig")]) {
      const read = await readTalosconfig({ talosconfig, context: undefined }, ports);
      assert.equal(read.text, text);
      assert.equal(read.access.context, "demo");
    }
  });

  it("reports the problem without the secret", async () => {
    const text = await talosconfigText();
    const key = /key: (\S+)/.exec(text)?.[1] ?? "";
    const wrong = { talosconfig: content(text), context: "other" };
    await assert.rejects(readTalosconfig(wrong, ports), (error: Error) => {
      assert.match(error.message, /it has no context "other", only demo/);
      return !error.message.includes(key);
    });
    const late = { ...ports, clock: { now: () => Date.parse("2040-01-01T00:00:00Z") } };
    const right = { talosconfig: content(text), context: undefined };
    await assert.rejects(readTalosconfig(right, late), /expired on 2036-01-01/);
    const absent = { talosconfig: path("absent"), context: undefined };
    await assert.rejects(readTalosconfig(absent, ports), /there is no file/);
  });

  it("resolves the files in a kubeconfig relative to it", async () => {
    const kubeconfig = "clusters: [{ name: c, cluster: { certificate-authority: ca.crt } }]\n";
    writeFileSync(join(scratch, "kubeconfig"), kubeconfig);
    const read = await readKubeconfig({ kubeconfig: path("kubeconfig") }, systemFiles);
    assert.ok(read?.includes(JSON.stringify(join(scratch, "ca.crt"))), read);
    assert.equal(
      await readKubeconfig({ kubeconfig: content(kubeconfig) }, systemFiles),
      kubeconfig,
    );
  });

  const kubeconfigText = ({
    current = "a",
    server = "https://10.0.0.1:6443",
    names = ["a"],
  } = {}) =>
    stringify({
      "current-context": current,
      clusters: [{ name: "c", cluster: { server } }],
      users: [{ name: "u", user: { token: "t" } }],
      contexts: names.map((name) => ({ name, context: { cluster: "c", user: "u" } })),
    });

  const forms: Readonly<Record<string, (text: string) => string>> = {
    base64: (text) => btoa(text),
    "wrapped base64": (text) => btoa(text).replace(/.{1,76}/g, "$&\r\n"),
    "base64 with a BOM": (text) => Buffer.from(`\ufeff${text}`).toString("base64"),
    "no-break spaces": (text) => text.replaceAll(" ", "\u00a0"),
    "one context, none selected": (text) => text.replace(/^(?:current-)?context:.*\n/m, ""),
    "a server without a scheme": (text) => text.replace("https://", ""),
  };
  for (const [name, convert] of Object.entries(forms)) {
    it(`accepts ${name}, and passes on what talosctl and kubectl can read`, async () => {
      const [talos, kube] = [await talosconfigText(), kubeconfigText()];
      writeFileSync(join(scratch, "talosconfig"), convert(talos));
      for (const talosconfig of [content(convert(talos)), path("talosconfig")]) {
        const { text } = await readTalosconfig({ talosconfig, context: undefined }, ports);
        assert.deepEqual(parse(text), parse(talos));
      }
      const read = await readKubeconfig({ kubeconfig: content(convert(kube)) }, systemFiles);
      assert.deepEqual(parse(read ?? ""), parse(kube));
    });
  }

  it("gives advice for the cause of an unusable talosconfig", async () => {
    const text = await talosconfigText();
    const [in2020, in2040] = [Date.parse("2020-01-01"), Date.parse("2040-01-01")];
    const cases: readonly (readonly [string, RegExp, number?])[] = [
      [Buffer.from(`\ufeff${text}`, "utf16le").toString("base64"), /UTF-8/],
      [kubeconfigText(), /is a kubeconfig, not a talosconfig/],
      ["version: v1alpha1\nmachine: {}\n---\nkind: X\n", /is a machine configuration/],
      [await talosconfigText(""), /Do next: [^\n]*--talosconfig \S+\/t config endpoint/],
      [text.replace(/^context:.*/m, "context: gone"), /pulumi config set context demo/],
      ["a: [", /Do next: Correct the YAML/],
      [text, /Do next: Correct the clock/, in2020],
      [text, /gen config.*config endpoint cp-1\.invalid\n.*set talosconfigPath/s, in2040],
    ];
    for (const [given, advice, now = ports.clock.now()] of cases) {
      writeFileSync(join(scratch, "t"), given);
      const request = { talosconfig: path("t"), context: undefined };
      await assert.rejects(
        readTalosconfig(request, { ...ports, clock: { now: () => now } }),
        advice,
      );
    }
  });

  it("gives advice for the cause of an unusable kubeconfig", async () => {
    for (const [given, advice] of [
      [await talosconfigText(), /talosconfig, not a kubeconfig/],
      [kubeconfigText({ current: "", names: ["a", "b"] }), /has a, b.*config use-context a/s],
      [kubeconfigText({ current: "gone" }), /kubectl config use-context a/],
      [kubeconfigText({ server: "" }), /server .*URL/],
    ] as const)
      await assert.rejects(readKubeconfig({ kubeconfig: content(given) }, systemFiles), advice);
  });

  it("does not require a kubeconfig", async () => {
    assert.equal(await readKubeconfig({ kubeconfig: undefined }, systemFiles), undefined);
    assert.equal(await readKubeconfig({ kubeconfig: content("text") }, systemFiles), "text");
    await assert.rejects(
      readKubeconfig({ kubeconfig: path("absent") }, systemFiles),
      /KUBECONFIG_UNREADABLE/,
    );
  });
});

const directory = "/var/run/secrets/kubernetes.io/serviceaccount";
const inPod = { KUBERNETES_SERVICE_HOST: "10.96.0.1", HOSTNAME: "workspace-0" };

function filesWith(texts: Readonly<Record<string, string>>) {
  const files = memoryFiles();
  for (const [name, text] of Object.entries(texts))
    files.writeBytes(`${directory}/${name}`, Buffer.from(text));
  return files;
}

describe("readOwnPod", () => {
  it("identifies the pod from its service account token", async () => {
    const [pod] = createCluster({}, virtualClock()).kubernetes.list("Pod");
    assert.ok(pod);
    const files = filesWith({ token: podToken(pod) });
    const { namespace, name, uid } = pod.metadata;
    assert.deepEqual(await readOwnPod({ files, variables: {} }), { namespace, name, uid });
  });

  it("identifies a pod that the Kubernetes API lists", async () => {
    const directory = tempDirectory();
    const simulator = await startSimulator({ sim: { controlPlanes: 1, workers: 1 }, directory });
    try {
      const pod = simulator.sim.kubernetes
        .list("Pod")
        .find(({ spec }) => (spec as { nodeName?: string }).nodeName === "demo-worker-1");
      assert.ok(pod);
      writeFileSync(join(directory, "token"), podToken(pod), { mode: 0o600 });
      const ownPod = await readOwnPod({ files: systemFiles, variables: {}, directory });
      const pods = await kubernetesInspection(simulator.kubeconfig, { clock: systemClock }).pods();
      const [finding] = ownNode(buildFacts({ ownPod, pods }));
      assert.deepEqual([finding?.severity, finding?.node], ["blocker", "demo-worker-1"]);
    } finally {
      simulator.stop();
    }
  });

  it("falls back to the hostname, without a UID, if there is no usable token", async () => {
    for (const token of ["", "opaque", "a.b.c", `a.${Buffer.from("{}").toString("base64url")}.c`]) {
      const files = filesWith({ token, namespace: "pulumi\n" });
      assert.deepEqual(await readOwnPod({ files, variables: inPod }), {
        namespace: "pulumi",
        name: "workspace-0",
        uid: undefined,
      });
    }
    const downward = { ...inPod, POD_NAME: "named", POD_NAMESPACE: "by-downward-api" };
    const denied = { readText: () => Promise.reject(new Error("not permitted")) };
    assert.deepEqual(await readOwnPod({ files: denied, variables: downward }), {
      namespace: "by-downward-api",
      name: "named",
      uid: undefined,
    });
  });

  it("finds none outside of a cluster", async () => {
    assert.equal(
      await readOwnPod({ files: filesWith({}), variables: { HOSTNAME: "a" } }),
      undefined,
    );
    assert.equal(
      await readOwnPod({
        files: filesWith({}),
        variables: { KUBERNETES_SERVICE_HOST: "10.96.0.1" },
      }),
      undefined,
    );
  });
});

const variables = { KUBERNETES_SERVICE_HOST: "10.96.0.1", KUBERNETES_SERVICE_PORT: "443" };

function podFiles(names: readonly string[] = ["token", "ca.crt"]) {
  const files = memoryFiles();
  for (const name of names)
    files.writeBytes(`${directory}/${name}`, Buffer.from(`${name} of a pod\n`));
  return files;
}

describe("readInCluster", () => {
  it("builds a kubeconfig from the pod's service account", async () => {
    const access = parseKubeconfig(await readInCluster({ files: podFiles(), variables }));
    assert.equal(access.server, "https://10.96.0.1:443");
    assert.equal(access.plain?.token, "token of a pod");
    assert.equal(access.plain.tls.ca, "ca.crt of a pod\n");
  });

  it("reports what is missing outside a cluster", async () => {
    const external: readonly [Parameters<typeof readInCluster>[0], RegExp][] = [
      [{ files: podFiles(), variables: {} }, /KUBERNETES_SERVICE_HOST is not set/],
      [
        { files: podFiles(), variables: { ...variables, KUBERNETES_SERVICE_PORT: "" } },
        /KUBERNETES_SERVICE_PORT is not set/,
      ],
      [{ files: podFiles(["ca.crt"]), variables }, /there is no file .*serviceaccount\/token/],
      [{ files: podFiles(["token"]), variables, directory }, /there is no file .*ca\.crt/],
      [
        { files: { readText: () => Promise.reject(new Error("not permitted")) }, variables },
        /a service account, and not permitted/,
      ],
    ];
    for (const [host, reason] of external) {
      await assert.rejects(readInCluster(host), (error: Error) => {
        assert.match(error.message, reason);
        assert.match(error.message, /Code: KUBECONFIG_UNREADABLE$/);
        return true;
      });
    }
  });
});
