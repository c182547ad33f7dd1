import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  configurationReader,
  cacheConfiguration,
  cachedConfiguration,
} from "../../../../provider/observe/configuration-reader";
import { PortError } from "../../../../provider/ports";

describe("configuration reader", () => {
  const text = (image: string) => `machine:\n  install:\n    image: ${image}\n`;
  const connection = () => ({ machineConfiguration: () => Promise.resolve("") });

  describe("configurationReader", () => {
    it("returns the install settings and the shape of a configuration", () => {
      const reading = configurationReader(connection())(text("one"));
      assert.equal(reading.install.image, "one");
      assert.match(reading.configuration.shape, /^[0-9a-f]{64}$/);
    });

    it("parses a configuration once per connection, and again when it changes", () => {
      const { machineConfiguration } = connection();
      const talos = { machineConfiguration };
      const first = configurationReader(talos)(text("one"));
      assert.equal(configurationReader(talos)(text("one")), first);
      assert.equal(configurationReader(talos)(text("two")).install.image, "two");
      assert.notEqual(configurationReader({ machineConfiguration })(text("one")), first);
    });

    for (const [yaml, disabled] of [
      ["cluster: { proxy: { disabled: false } }", undefined],
      [
        "cluster: { proxy: { disabled: true }, coreDNS: { disabled: yes } }",
        ["kube-proxy", "coredns"],
      ],
      ["machine: { controlPlane: { scheduler: { disabled: true } } }", ["kube-scheduler"]],
      ["cluster: {}\n---\n{ kind: KubeProxyConfig, enabled: false }", ["kube-proxy"]],
      ["cluster: {}\n---\n{ kind: KubeCoreDNSConfig }", undefined],
    ] as const) {
      it(`reads the disabled components of ${JSON.stringify(yaml)}`, () => {
        assert.deepEqual(configurationReader(connection())(yaml).configuration.disabled, disabled);
      });
    }

    it("rejects invalid YAML", () => {
      assert.throws(() => configurationReader(connection())("a: [secret"), PortError);
    });
  });

  const facts = (text: string) => configurationReader(connection())(text).configuration;

  const configuration = `version: v1alpha1
machine:
  type: controlplane
  token: hunter2.secret
  kubelet:
    image: ghcr.io/siderolabs/kubelet:v1.34.1
  certSANs: [10.5.0.2]
cluster:
  apiServer:
    image: registry.k8s.io/kube-apiserver:v1.34.1
  controllerManager: {}
  scheduler:
    image: ""
  proxy:
    image: registry.k8s.io/kube-proxy:v1.34.1
---
apiVersion: v1alpha1
kind: SideroLinkConfig
apiUrl: grpc://10.5.0.1
`;

  describe("the facts of a configuration", () => {
    it("reads images and kinds of documents", () => {
      const { shape: _shape, ...others } = facts(configuration);
      assert.deepEqual(others, {
        images: {
          kubelet: "ghcr.io/siderolabs/kubelet:v1.34.1",
          "kube-apiserver": "registry.k8s.io/kube-apiserver:v1.34.1",
          "kube-proxy": "registry.k8s.io/kube-proxy:v1.34.1",
        },
        documentKinds: ["SideroLinkConfig"],
        settings: [],
        installsExtensions: false,
      });
    });

    it("reads images from the documents that Talos 1.14 has for each component", () => {
      const { images } = facts(`machine: { type: controlplane }
---
kind: KubeletConfig
image: registry.example/kubelet:v1.36.0
---
kind: KubeSchedulerConfig
image: registry.example/kube-scheduler:v1.36.0
`);
      assert.deepEqual(images, {
        kubelet: "registry.example/kubelet:v1.36.0",
        "kube-scheduler": "registry.example/kube-scheduler:v1.36.0",
      });
    });

    it("detects extensions that the configuration itself installs", () => {
      for (const [list, expected] of [
        ["[]", false],
        ["[{ image: ghcr.io/siderolabs/iscsi-tools:v0.1.4 }]", true],
      ] as const) {
        const { installsExtensions } = facts(`machine: { install: { extensions: ${list} } }`);
        assert.equal(installsExtensions, expected);
      }
    });

    it("are empty for an empty configuration", () => {
      const { shape: _shape, ...others } = facts("");
      const nothing = { images: {}, documentKinds: [], settings: [], installsExtensions: false };
      assert.deepEqual(others, nothing);
    });

    it("has the same shape with other values, in another order, and with more entries of a list", () => {
      const { shape } = facts(configuration);
      assert.equal(facts(configuration.replace("hunter2", "another")).shape, shape);
      assert.equal(facts(configuration.replace("[10.5.0.2]", "[10.5.0.3, cp-2]")).shape, shape);
      const moved = configuration
        .replace("  type: controlplane\n", "")
        .replace("  certSANs:", "  type: worker\n  certSANs:");
      assert.equal(facts(moved).shape, shape);
    });

    it("has another shape with another key, another kind of value or another document", () => {
      const { shape } = facts(configuration);
      for (const [from, to] of [
        ["  token:", "  tokens:"],
        ["token: hunter2.secret", "token: {}"],
        ["kind: SideroLinkConfig", "kind: SideroLinkConfig\nnamed: true"],
        ["---\n", "---\nkind: Other\n---\n"],
      ] as const) {
        assert.notEqual(facts(configuration.replace(from, to)).shape, shape, to);
      }
    });

    it("distinguishes any two keys", () => {
      fc.assert(
        fc.property(fc.string(), fc.string(), (left, right) => {
          const shapes = [left, right].map((key) => facts(JSON.stringify({ [key]: "" })).shape);
          assert.equal(shapes[0] === shapes[1], left === right);
        }),
      );
    });
  });

  const settings = (text: string) => facts(text).settings;

  describe("the settings of components", () => {
    it("include the names of flags, feature gates and admission plugins, but no values", () => {
      const read = settings(`machine:
  kubelet:
    extraArgs:
      rotate-server-certificates: "true"
      feature-gates: CPUManager=true
    extraConfig:
      featureGates: { GracefulNodeShutdown: true }
cluster:
  apiServer:
    extraArgs:
      oidc-client-id: secret
      enable-admission-plugins: [ "NodeRestriction,SecurityContextDeny", AlwaysPullImages ]
      feature-gates: "AppArmor=true, KMSv2=false"
  controllerManager: {}
  proxy:
    extraArgs: { nodeport-addresses: 10.0.0.0/8 }
`);
      const summary = read.map(({ component, flags, featureGates, admissionPlugins }) =>
        [component, flags, featureGates, admissionPlugins].join(" | "),
      );
      assert.deepEqual(summary, [
        "kubelet | feature-gates,rotate-server-certificates | CPUManager,GracefulNodeShutdown | ",
        "kube-apiserver | enable-admission-plugins,feature-gates,oidc-client-id | AppArmor,KMSv2 | AlwaysPullImages,NodeRestriction,SecurityContextDeny",
        "kube-proxy | nodeport-addresses |  | ",
      ]);
      assert.doesNotMatch(JSON.stringify(read), /secret|10\.0/);
    });

    it("reads the documents that Talos 1.14 has for each component", () => {
      const read = settings(`version: v1alpha1
machine: { type: controlplane }
---
apiVersion: v1alpha1
kind: KubeletConfig
image: ghcr.io/siderolabs/kubelet:v1.36.0
config:
  featureGates: { CPUManager: true }
---
apiVersion: v1alpha1
kind: KubeAPIServerConfig
image: registry.k8s.io/kube-apiserver:v1.36.0
extraArgs:
  feature-gates: AppArmor=true
`);
      assert.deepEqual(
        read.map(({ component, featureGates }) => [component, ...featureGates]),
        [
          ["kubelet", "CPUManager"],
          ["kube-apiserver", "AppArmor"],
        ],
      );
    });

    it("are empty if the configuration has none or they are not a map", () => {
      assert.deepEqual(settings("machine: { kubelet: {} }\ncluster: { apiServer: {} }\n"), []);
      assert.deepEqual(settings("machine: { kubelet: { extraArgs: [a], extraConfig: b } }\n"), []);
      assert.deepEqual(settings(""), []);
    });
  });

  describe("cachedConfiguration", () => {
    const connectionReturning = (text: string) => {
      const queried: string[] = [];
      const machineConfiguration = (node: string): Promise<string> => {
        queried.push(node);
        return Promise.resolve(text);
      };
      return { connection: { machineConfiguration }, queried };
    };

    it("returns the last cached configuration without querying the node", async () => {
      const { connection, queried } = connectionReturning("now");
      cacheConfiguration(connection, "10.5.0.2", "first");
      cacheConfiguration(connection, "10.5.0.2", "last");
      assert.equal(await cachedConfiguration(connection, "10.5.0.2"), "last");
      assert.deepEqual(queried, []);
    });

    it("queries a node that is not cached for this connection", async () => {
      const { connection, queried } = connectionReturning("now");
      cacheConfiguration(connectionReturning("other").connection, "10.5.0.3", "of another cluster");
      cacheConfiguration(connection, "10.5.0.2", "of another node");
      assert.equal(await cachedConfiguration(connection, "10.5.0.3"), "now");
      assert.deepEqual(queried, ["10.5.0.3"]);
    });
  });
});

describe("the install settings of a configuration", () => {
  const installIn = (text: string) =>
    configurationReader({ machineConfiguration: () => Promise.resolve("") })(text).install;

  const configuration = `version: v1alpha1
machine:
  token: hunter2.secret
  install:
    disk: /dev/sda
    image: ghcr.io/siderolabs/installer:v1.12.0
    extraKernelArgs: [console=ttyS0, net.ifnames=0]
cluster: {}
---
apiVersion: v1alpha1
kind: KmsgLogConfig
`;

  it("are read from the main document", () => {
    assert.deepEqual(installIn(configuration), {
      image: "ghcr.io/siderolabs/installer:v1.12.0",
      extraKernelArgs: ["console=ttyS0", "net.ifnames=0"],
      grubUseUkiCmdline: false,
    });
  });

  it("are empty if the configuration has none", () => {
    const empty = { image: undefined, extraKernelArgs: [], grubUseUkiCmdline: false };
    assert.deepEqual(installIn(""), { ...empty, impliesUkiCmdline: true });
    assert.deepEqual(installIn("machine: null"), { ...empty, impliesUkiCmdline: true });
    const text = "machine: {install: {grubUseUKICmdline: true}}";
    assert.deepEqual(installIn(text), { ...empty, grubUseUkiCmdline: true });
  });

  it("include the image from the Talos 1.14 document", () => {
    // v1.14.0-rc.1 pkg/machinery/config/types/runtime/testdata/unattendedinstall.yaml.
    const text = `${configuration}---
apiVersion: v1alpha1
kind: UnattendedInstallConfig
installer:
  image: factory.local/metal-installer/abc:v1.14.0
`;
    assert.equal(installIn(text).image, "factory.local/metal-installer/abc:v1.14.0");
    assert.equal(installIn(text).impliesUkiCmdline, true);
  });
});
