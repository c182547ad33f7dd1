import assert from "node:assert/strict";
import { customRepositories } from "../../../../../provider/model/images";
import type { KubernetesImages, Node } from "../../../../../provider/model/node";
import { type Plan, type Hop } from "../../../../../provider/model/plan";
import {
  bootPartition,
  otherPlatform,
  overriddenImages,
  unsignedImage,
} from "../../../../../provider/preflight/rules/images";
import { assertLike } from "../../../../support/assert-like";
import { buildFacts } from "../../../../support/facts-builder";
import { buildPlan, mebibyte } from "../../../../support/preflight-cluster";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";
import { makePlan } from "../../../../../provider/plan/make-plan";
import type { Unresolved } from "../../../../../provider/model/unresolved";

const plain = { documentKinds: [], settings: [], installsExtensions: false, shape: "a" };

function withImages(images: (name: string) => KubernetesImages) {
  const { nodes, ...snapshot } = buildSnapshot();
  const configured = nodes.map((node) => ({
    ...node,
    configuration: { ...plain, images: images(node.name) },
  }));
  return buildFacts({ snapshot: { ...snapshot, nodes: configured } });
}

function found(images: (name: string) => KubernetesImages) {
  return overriddenImages(withImages(images)).map(({ code, severity }) => [code, severity]);
}

const own = {
  kubelet: "mirror.example.org:5000/k8s/kubelet:v1.34.1",
  "kube-apiserver": "mirror.example.org:5000/k8s/apiserver:v1.34.1",
};

describe("rule overridden-images", () => {
  const digest = "@sha256:0123456789abcdef0123456789abcdef";
  const forms: readonly (readonly [KubernetesImages, readonly unknown[]])[] = [
    [{}, []],
    [{ kubelet: "ghcr.io/siderolabs/kubelet:v1.34.1" }, []],
    [{ kubelet: "ghcr.io/siderolabs/kubelet:v1.35.0-rc.1" }, []],
    [{ kubelet: "ghcr.io/talos-systems/kubelet:v1.34.1" }, []],
    [{ "kube-apiserver": "k8s.gcr.io/kube-apiserver:v1.34.1" }, []],
    [{ kubelet: "ghcr.io/siderolabs/kubelet:v1.34.1-fat" }, []],
    [{ kubelet: "ghcr.io/siderolabs/kubelet:v1.35.0-rc.1-slim" }, []],
    [
      { kubelet: "ghcr.io/siderolabs/kubelet:v1.34.1-fips" },
      [["kubernetes-tag-dropped", "blocker"]],
    ],
    [
      { "kube-proxy": "registry.k8s.io/kube-proxy:v1.34.1-slim" },
      [["kubernetes-tag-dropped", "blocker"]],
    ],
    [
      { kubelet: `ghcr.io/siderolabs/kubelet:v1.32.2${digest}` },
      [["kubernetes-digest-dropped", "note"]],
    ],
  ];
  for (const [images, expected] of forms) {
    it(`recognizes the stock image in ${JSON.stringify(images)}`, () => {
      assert.deepEqual(
        found((name) => (name === "demo-control-plane-1" ? images : {})),
        expected,
      );
    });
  }

  it("warns of the kubelet's -fat if the talosctl may be older than 1.9.6", () => {
    const facts = withImages(() => ({ kubelet: "ghcr.io/siderolabs/kubelet:v1.31.1-fat" }));
    const nodes = facts.snapshot.nodes.map((node) => ({ ...node, talosVersion: "1.9.4" }));
    const request = buildRequest({ talosVersion: "1.9.5" });
    const findings = overriddenImages({
      ...facts,
      request,
      snapshot: { ...facts.snapshot, nodes },
    });
    assert.deepEqual(
      findings.map(({ code }) => code),
      ["kubernetes-tag-dropped"],
    );
  });

  it("accepts a private registry that all nodes use", () => {
    assert.deepEqual(
      found(() => own),
      [],
    );
    const { nodes } = withImages(() => own).snapshot;
    assert.deepEqual(customRepositories(nodes), {
      kubelet: "mirror.example.org:5000/k8s/kubelet",
      "kube-apiserver": "mirror.example.org:5000/k8s/apiserver",
    });
  });

  it("blocks and lists every repository if nodes pull a component from different ones", () => {
    const facts = withImages((name) => (name === "demo-control-plane-1" ? own : {}));
    const findings = overriddenImages(facts);
    assert.deepEqual(
      findings.map(({ code, severity }) => [code, severity]),
      [
        ["kubelet-image-overridden", "note"],
        ["component-image-overridden", "blocker"],
      ],
    );
    assert.match(
      findings[1]?.message ?? "",
      /mirror\.example\.org:5000\/k8s\/apiserver on demo-control-plane-1; registry\.k8s\.io\/kube-apiserver on demo-control-plane-2, demo-control-plane-3\./,
    );
    assert.deepEqual(customRepositories(facts.snapshot.nodes), {});
  });

  it("reports nothing if only Talos is upgraded", () => {
    const facts = withImages((name) => (name === "demo-control-plane-1" ? own : {}));
    const all = buildPlan(facts.snapshot).changes;
    const changes = all.filter(({ kind }) => kind !== "upgrade-kubernetes");
    assert.deepEqual(overriddenImages({ ...facts, plan: { ...facts.plan, changes } }), []);
  });
});

describe("rule boot-partition", () => {
  const name = "demo-worker-1";

  function found(label: string, sizes: readonly number[], facts: Partial<Node> = {}) {
    const volumes = sizes.map((size) => ({ label, sizeBytes: size * mebibyte }));
    const snapshot = withNode(buildSnapshot(), name, facts);
    return bootPartition(buildFacts({ snapshot, volumes: new Map([[name, volumes]]) })).map(
      ({ message }) => message,
    );
  }

  it("accepts the partitions that Talos has created since 1.0", () => {
    // v1.3.0 internal/pkg/partition/constants.go: BOOT 1000 MiB, EFI 100 MiB.
    assert.deepEqual(found("BOOT", [1_000], { bootedWithUki: false }), []);
    assert.deepEqual(found("EFI", [100], { bootedWithUki: false }), []);
    // Talos 1.8 reports the size of the file system on that partition.
    assert.deepEqual(found("BOOT", [936], { bootedWithUki: false }), []);
    // v1.11.0 pkg/machinery/imager/quirks/partitions.go: with systemd-boot all is on EFI.
    assert.deepEqual(found("EFI", [1_101]), []);
  });

  it("blocks unless the hazard is allowed", () => {
    const volumes = new Map([[name, [{ label: "EFI", sizeBytes: 899 * mebibyte }]]]);
    const severities = [
      buildRequest(),
      buildRequest({ allow: allowing("small-boot-partition") }),
    ].map((request) => bootPartition(buildFacts({ volumes, request }))[0]?.severity);
    assert.deepEqual(severities, ["blocker", "warning"]);
  });

  it("reports a partition in which two images do not fit", () => {
    assertLike(found("BOOT", [300], { bootedWithUki: false }), [
      "Partition BOOT … 300 MiB … 1000 MiB.",
    ]);
    assertLike(found("EFI", [899]), ["Partition EFI … 899 MiB … 1000 MiB."]);
  });

  it("requires more space for images with NVIDIA drivers", () => {
    const extensions = [{ name: "nvidia-open-gpu-kernel-modules-lts", version: "570.1" }];
    assert.equal(found("EFI", [1_101], { extensions }).length, 1);
    assert.deepEqual(found("EFI", [2_101], { extensions }), []);
  });

  it("uses the largest partition with the label, and reports nothing if there is none", () => {
    assert.deepEqual(found("EFI", [100, 2_101]), []);
    assert.deepEqual(found("EFI", []), []);
  });
});

describe("rule other-platform", () => {
  const schematic = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";

  /** The findings for metal nodes that get an image. */
  function found(repository: string): string[] {
    const { plan } = buildFacts();
    const image = `${repository}:v1.13.0`;
    const changes = plan.changes.map((change) =>
      "image" in change ? { ...change, image } : change,
    );
    const given: Plan = { ...plan, changes };
    const facts = buildFacts({
      plan: given,
      request: buildRequest({ installerImage: repository }),
    });
    return otherPlatform(facts).map(({ node }) => node ?? "");
  }

  it("warns of each node that gets an installer of another platform", () => {
    const nodes = buildFacts().snapshot.nodes.map(({ name }) => name);
    assert.deepEqual(found(`factory.talos.dev/nocloud-installer/${schematic}`), nodes);
    assert.deepEqual(found(`factory.talos.dev/aws-installer-secureboot/${schematic}`), nodes);
  });

  it("accepts the same platform, and images that are not from a factory", () => {
    assert.deepEqual(found(`factory.talos.dev/metal-installer/${schematic}`), []);
    assert.deepEqual(found(`factory.talos.dev/installer/${schematic}`), []);
    assert.deepEqual(found("registry.local:5000/talos/our-installer"), []);
  });

  for (const [settings, to, count] of [
    [{}, "1.14.1", 0],
    [{ grubUseUkiCmdline: true }, "1.13.0", 1],
    [{ impliesUkiCmdline: true }, "1.13.0", 0],
    [{ impliesUkiCmdline: true }, "1.14.1", 1],
  ] as const) {
    it(`warns ${count} times of a cloud node with GRUB and ${JSON.stringify(settings)} that goes to ${to}`, () => {
      const install = {
        image: undefined,
        extraKernelArgs: [],
        grubUseUkiCmdline: false,
        ...settings,
      };
      const cloud = { platform: "hcloud", bootedWithUki: false, install };
      const facts = buildFacts({ snapshot: withNode(buildSnapshot(), "demo-worker-1", cloud) });
      const installerImage = `factory.talos.dev/metal-installer/${schematic}`;
      const changes = facts.plan.changes.map((change) =>
        "image" in change ? { ...change, to, image: `${installerImage}:v${to}` } : change,
      );
      const request = buildRequest({ installerImage });
      assert.equal(
        otherPlatform({ ...facts, request, plan: { ...facts.plan, changes } }).length,
        count,
      );
    });
  }

  it("reports nothing if each node keeps its own image", () => {
    const { plan } = buildFacts();
    assert.deepEqual(otherPlatform(buildFacts({ plan })), []);
  });
});

describe("rule unsigned-image", () => {
  const node = "demo-worker-1";
  const schematic = "376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba";

  /** The nodes with a warning if all get this image. */
  function found(name: string, facts: Partial<Node>): string[] {
    const installerImage = `factory.talos.dev/${name}/${schematic}`;
    const { snapshot, plan } = buildFacts({ snapshot: withNode(buildSnapshot(), node, facts) });
    const image = `${installerImage}:v1.13.0`;
    const changes = plan.changes.map((change) =>
      "image" in change ? { ...change, image } : change,
    );
    const request = buildRequest({ installerImage });
    const given = buildFacts({ snapshot, plan: { ...plan, changes }, request });
    return unsignedImage(given).map((finding) => finding.node ?? "");
  }

  it("warns if a node booted a signed image without Secure Boot enforcement", () => {
    assert.deepEqual(found("metal-installer", { bootedSigned: true }), [node]);
  });

  it("reports nothing for signed images, unsigned nodes, or if the plan is refused", () => {
    assert.deepEqual(found("metal-installer-secureboot", { bootedSigned: true }), []);
    assert.deepEqual(found("metal-installer", {}), []);
    assert.deepEqual(found("metal-installer", { bootedSigned: true, secureBoot: true }), []);
  });
});

describe("the rules on an image that changes more than the version", () => {
  const installerImage = `factory.talos.dev/nocloud-installer/${"ab".repeat(32)}`;
  const snapshot = withNode(buildSnapshot(), "demo-worker-1", { bootedSigned: true });
  const request = buildRequest({ installerImage });
  const { plan } = makePlan(snapshot, request);
  const begun = (hop: Hop | undefined) => ({ unresolved: { hopAtStart: hop } as Unresolved });
  const hopOf = (kind: Hop["kind"]) => plan.hops.find((hop) => hop.kind === kind);
  for (const [title, facts, severity] of [
    ["a new hop", {}, "blocker"],
    ["a repair", { repair: {} }, "warning"],
    ["a hop that has begun", begun(hopOf("talos")), "warning"],
    ["a hop that follows one that has begun", begun(hopOf("kubernetes")), "blocker"],
  ] as const)
    it(`give a ${severity} in ${title}`, () => {
      for (const rule of [otherPlatform, unsignedImage])
        assert.equal(
          rule(buildFacts({ snapshot, request, plan, ...facts }))[0]?.severity,
          severity,
        );
    });
});
