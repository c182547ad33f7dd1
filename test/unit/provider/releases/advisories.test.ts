import assert from "node:assert/strict";
import fc from "fast-check";
import { parseAllDocuments } from "yaml";
import { render } from "../../../../provider/errors/render";
import type { Fields } from "../../../../provider/model/fields";
import type { Hop } from "../../../../provider/model/plan";
import type { Advisory } from "../../../../provider/model/releases";
import {
  advisoryFinding,
  type AdvisoryNode,
  matchAdvisories,
  withAllowedHazards,
} from "../../../../provider/releases/advisories";
import { builtInMatrix } from "../../../../provider/releases/matrix";

const example: Advisory = {
  code: "example",
  component: "talos",
  from: "<1.14.0-0",
  to: ">=1.14.0-0",
  severity: "blocker",
  message: "It hangs.",
  remedy: "Restart <addresses>.",
  source: "https://example.org/1",
};

/** Nodes whose name starts with `w` are workers. Without `yaml`, the configuration is unknown. */
function node(name: string, yaml?: string, extensions: readonly string[] = []): AdvisoryNode {
  const role = name.startsWith("w") ? "worker" : "controlplane";
  const parsed = yaml === undefined ? undefined : [...parseAllDocuments(yaml)];
  const documents = parsed?.map((document) => document.toJS() as Fields);
  return { name, role, address: `${name}.test`, talosVersion: "1.12.4", extensions, documents };
}

function talosHop(from: string, to: string, ...names: string[]): Pick<Hop, "changes"> {
  const change = {
    kind: "upgrade-worker",
    address: "",
    from,
    to,
    image: "",
    legacy: false,
  } as const;
  return { changes: names.map((name) => ({ ...change, node: name })) };
}

/** A patch of Talos, with which the members of these nodes move to another minor of etcd. */
function etcdHop(from: string, to: string, ...names: string[]): Pick<Hop, "changes"> {
  const { changes } = talosHop("1.14.1", "1.14.2", ...names);
  return { changes: changes.map((change) => ({ ...change, etcd: { from, to } })) };
}

function kubernetesHop(from: string, to: string): Pick<Hop, "changes"> {
  return { changes: [{ kind: "upgrade-kubernetes", from, to, prune: false }] };
}

function matchOf(changes: Partial<Advisory>, nodes: readonly AdvisoryNode[]) {
  const hop = talosHop("1.13.9", "1.14.1", ...nodes.map(({ name }) => name));
  return matchAdvisories([{ ...example, ...changes }], [hop], nodes)[0] ?? assert.fail();
}

describe("matchAdvisories", () => {
  const nodes = [node("b", "{}"), node("a", "{}"), node("w", "{}")];
  for (const [title, component, hops, expected] of [
    ["the nodes of a hop", "talos", [talosHop("1.13.9", "1.14.1", "b", "a")], "a,b"],
    ["a pre-release", "talos", [talosHop("1.13.9", "1.14.0-rc.1", "a")], "a"],
    ["a hop over a minor", "talos", [talosHop("1.12.9", "1.14.1", "a")], "a"],
    [
      "only the nodes that a resumed upgrade has left",
      "talos",
      [talosHop("1.13.9", "1.14.1", "w"), talosHop("1.14.0", "1.14.1", "a")],
      "w",
    ],
    ["no downgrade", "talos", [talosHop("1.14.1", "1.13.9", "a")], ""],
    ["no hop of the other component", "talos", [kubernetesHop("1.13.9", "1.14.1")], ""],
    ["all nodes for Kubernetes", "kubernetes", [kubernetesHop("1.13.9", "1.14.1")], "a,b,w"],
  ] as const)
    it(`selects ${title}`, () => {
      const matches = matchAdvisories([{ ...example, component }], hops, nodes);
      assert.equal(matches.map((match) => match.nodes.join()).join(";"), expected);
    });

  it("is certain if any node meets the condition, and otherwise names the unread nodes", () => {
    const when = { path: "debug" };
    const certain = matchOf({ when }, [node("a"), node("b", "debug: true")]);
    const possible = matchOf({ when }, [node("a"), node("b", "{}")]);
    assert.deepEqual([certain.isCertain, certain.nodes], [true, ["b"]]);
    assert.deepEqual([possible.isCertain, possible.nodes], [false, ["a"]]);
    assert.equal(advisoryFinding(possible).severity, "blocker");
  });

  it("puts the addresses into the remedy", () => {
    assert.match(
      render(advisoryFinding(matchOf({}, nodes)).remedy),
      /^Restart a\.test b\.test w\.test\./,
    );
  });

  const command = (name: string, patch: string): string =>
    `talosctl patch machineconfig -n ${name}.test -p '${patch.replaceAll("DELETE", '{"$patch":"delete"}')}'`;
  for (const [title, yaml, expected] of [
    ["every field", "args: { x: 1, y: 2 }", [command("a", '{"args":{"x":DELETE,"y":DELETE}}')]],
    [
      "a field of another document",
      "{ kind: Other, args: { x: 1 } }",
      [command("a", '{"apiVersion":"v1alpha1","kind":"Other","args":{"x":DELETE}}')],
    ],
    ["no field in a list", "args: [{ x: 1 }]", []],
    ["no field of a named document", "{ kind: Other, name: n, args: { x: 1 } }", []],
    ["no field that needs quoting", `args: { "x'; y": 1 }`, []],
  ] as const)
    it(`gives a command that removes ${title}`, () => {
      const match = matchOf({ when: { path: "args.*" }, fix: "remove-fields" }, [node("a", yaml)]);
      assert.deepEqual(
        match.commands?.map((each) => render(each)),
        expected,
      );
    });

  for (const [talosVersion, yaml, commands] of [
    ["1.14.9", "cluster: { etcd: { extraArgs: { a: b } } }", 1],
    ["1.15.0", "cluster: { etcd: { extraArgs: { a: b } } }", 0],
    ["1.15.0", "{ kind: EtcdMemberConfig, extraArgs: { a: b } }", 0],
    ["1.15.0", "{ kind: KubeProxyConfig, extraArgs: { a: b } }", 1],
  ] as const)
    it(`prints ${commands} commands that restart no etcd, on ${talosVersion} with ${yaml}`, () => {
      const when = { any: [{ path: "cluster.etcd.extraArgs.a" }, { path: "extraArgs.a" }] };
      const match = matchOf({ when, fix: "remove-fields" }, [{ ...node("a", yaml), talosVersion }]);
      assert.equal(match.commands?.length ?? 0, commands);
      assert.equal(render(match.remedy ?? "").includes("--mode=staged"), commands === 0);
    });

  it("lets no configuration value reach a match or a finding", () => {
    const yaml =
      "a: { b: SECRET, c: [SECRET, { d: SECRET }] }\n---\n{ kind: K, name: SECRET, a: SECRET }";
    const path = fc.array(fc.constantFrom("a", "b", "c", "name", "*"), { maxLength: 3 });
    const value = fc.constantFrom({}, { value: "*" }, { value: "SEC*" });
    fc.assert(
      fc.property(path, fc.constantFrom("*", "**"), value, (keys, last, rest) => {
        const when = { any: [{ path: [...keys, last].join("."), ...rest }, { kind: "*" }] };
        const match = matchOf({ when, fix: "remove-fields" }, [node("a", yaml)]);
        assert.doesNotMatch(JSON.stringify([match, advisoryFinding(match)]), /SECRET/);
      }),
      { seed: 1 },
    );
  });
});

describe("withAllowedHazards", () => {
  it("turns only the blockers of an allowed hazard into warnings", () => {
    const advisories: readonly Advisory[] = [
      example,
      { ...example, hazard: "manual-step" },
      { ...example, hazard: "downgrade" },
      { ...example, hazard: "manual-step", severity: "note" },
    ];
    assert.deepEqual(
      withAllowedHazards(advisories, ["manual-step"]).map(({ severity }) => severity),
      ["blocker", "warning", "blocker", "note"],
    );
  });
});

// test/simulation/release-advisories.slow.test.ts runs those whose effect the simulator has.
describe("the bundled advisories", () => {
  const etcd = (flag: string, image = ""): string =>
    `cluster: { etcd: { image: "${image}", extraArgs: { ${flag}: x } } }`;
  const ipvs = "cluster: { proxy: { mode: ipvs } }";
  const criFile = (content: string): string =>
    `machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, content: "${content}" }] }`;
  const [to114, patch, to115] = ["1.13.9 1.14.1", "1.14.1 1.14.2", "1.14.1 1.15.0"];
  const to113 = "1.12.11 1.13.9";
  const network = (fields: string): string => `machine: { network: { ${fields} } }`;
  const authorizer = (type: string): string =>
    `{ kind: KubeAuthorizerConfig, webhook: { connectionInfo: { type: ${type} } } }`;
  const maskSize = (flag: string): string =>
    `cluster: { controllerManager: { extraArgs: { ${flag}: "23" } } }`;
  const encrypted = (key: string): string =>
    `{ kind: UserVolumeConfig, encryption: { keys: [{ slot: 0, ${key}: {} }] } }`;
  const mountedAt = (path: string): string =>
    `{ kind: ExtensionServiceConfig, configFiles: [mountPath: "${path}"] }`;
  const kubelet = (config: string): string => `{ kind: KubeletConfig, config: { ${config} } }`;
  const [to36, to37] = ["3.5.26 3.6.4", "3.6.12 3.7.1"];
  const table: readonly (readonly [string, hop: string, yaml: string, nodes: string])[] = [
    ["etcd-minor-upgrade", to37, "{}", "a"],
    ["etcd-minor-upgrade", to114, "{}", ""],
    ["etcd-legacy-flag-removed", to36, etcd("proxy-read-timeout"), "a"],
    ["etcd-legacy-flag-removed", to37, etcd("enable-v2"), ""],
    ["etcd-flag-denied", to114, etcd("feature-gates", "etcd:v3.6.14"), "a"],
    ["etcd-flag-denied", to114, etcd("quota-backend-bytes"), ""],
    ["etcd-flag-removed", to37, etcd("discovery"), "a"],
    ["etcd-flag-removed", to37, etcd("discovery-srv"), ""],
    [
      "etcd-flag-removed",
      to37,
      "{ kind: EtcdMemberConfig, extraArgs: { experimental-x: x } }",
      "a",
    ],
    ["etcd-flag-removed", to36, etcd("experimental-x"), ""],
    ["etcd-flag-removed", to114, etcd("experimental-x", "etcd:v3.6.14"), ""],
    [
      "scheduler-config-integer",
      "1.13.0 1.13.3",
      "cluster: { scheduler: { config: { a: b } } }",
      "",
    ],
    ["node-cidr-flag-conflicts", to114, maskSize("node-cidr-mask-size"), "a"],
    ["node-cidr-flag-conflicts", to114, maskSize("node-cidr-mask-size-ipv4"), ""],
    ["node-cidr-flag-conflicts", to113, maskSize("node-cidr-mask-size"), ""],
    ["flexvolume-path-removed", to114, "{}", "a,w"],
    ["flexvolume-path-removed", patch, "{}", ""],
    ["tpm-volume-blocks-kubelet", "1.14.8 1.14.9", encrypted("tpm"), "a"],
    ["tpm-volume-blocks-kubelet", "1.13.14 1.15.0", encrypted("tpm"), "a"],
    ["tpm-volume-blocks-kubelet", "1.13.14 1.14.8", encrypted("tpm"), ""],
    ["tpm-volume-blocks-kubelet", "1.14.9 1.15.0", encrypted("tpm"), ""],
    ["tpm-volume-blocks-kubelet", "1.14.8 1.14.9", encrypted("nodeID"), ""],
    ["extension-config-path-rejected", to115, mountedAt("/etc/nut/upsmon.conf"), ""],
    ["extension-config-path-rejected", to115, mountedAt("/etc//upsmon.conf"), "a"],
    ["extension-config-path-rejected", to115, mountedAt("/etc/../upsmon.conf"), "a"],
    ["extension-config-path-rejected", to115, mountedAt("upsmon.conf"), "a"],
    [
      "extension-config-path-rejected",
      to115,
      "{ kind: ExtensionServiceConfig, environment: [] }",
      "",
    ],
    ["extension-config-path-rejected", patch, mountedAt("upsmon.conf"), ""],
    ["kubelet-collects-images-earlier", to115, kubelet("imageGCHighThresholdPercent: 90"), "w"],
    ["kubelet-memory-reserved", to115, kubelet("systemReserved: { cpu: 1 }"), "a"],
    ["kubelet-memory-reserved", to115, kubelet("systemReserved: { memory: 1Gi }"), ""],
    ["bgp-route-metric-changed", to115, "{ kind: BGPInstanceConfig }", "a"],
    ["etcd-restarts-on-apply", to115, "{}", "a"],
    ["etcd-metrics-port-moved", to114, "{}", "a"],
    ["etcd-metrics-port-moved", patch, "{}", ""],
    ["nameservers-not-merged", to113, network("nameservers: [192.0.2.1]"), "a"],
    ["nameservers-not-merged", to113, network('nameservers: [192.0.2.1, "2001:db8::1"]'), ""],
    [
      "nameservers-not-merged",
      to113,
      '{ kind: ResolverConfig, nameservers: [address: "2001:db8::1"] }',
      "a",
    ],
    ["dhcp-search-domains-applied", to114, "{}", "a,w"],
    ["dhcp-search-domains-applied", patch, "{}", ""],
    ["dhcp-search-domains-applied", to114, network("interfaces: [addresses: [192.0.2.1/24]]"), "w"],
    [
      "dhcp-search-domains-applied",
      to114,
      network("interfaces: [addresses: [192.0.2.1/24], dhcp: true]"),
      "a,w",
    ],
    [
      "dhcp-search-domains-applied",
      to114,
      "{ kind: LinkConfig, addresses: [address: 192.0.2.1/24] }",
      "w",
    ],
    ["dhcp-search-domains-applied", to114, network("searchDomains: [example.org]"), "w"],
    [
      "dhcp-search-domains-applied",
      to114,
      "{ kind: ResolverConfig, searchDomains: { domains: [a] } }",
      "w",
    ],
    ["flannel-uses-nftables", to114, "cluster: {}", "a,w"],
    ["flannel-uses-nftables", to114, "cluster: { network: { cni: { name: none } } }", ""],
    ["kube-proxy-requests-cpu", to114, "cluster: {}", "a,w"],
    ["kube-proxy-requests-cpu", to114, "cluster: { proxy: { disabled: true } }", ""],
    ["time-sync-uses-nts", to114, "machine: { time: { servers: [] } }", "a,w"],
    ["time-sync-uses-nts", to114, "machine: { time: { servers: [ntp.example.org] } }", "w"],
    ["time-sync-uses-nts", to114, "machine: { time: { disabled: true } }", "w"],
    ["time-sync-uses-nts", to114, "{ kind: TimeSyncConfig, ptp: { devices: [/dev/ptp0] } }", "w"],
    ["host-virtual-machines-restart", "1.15.0 1.15.1", "kind: VirtualMachineConfig", "a"],
    ["host-containers-user-rejected", to115, "kind: ContainerConfig", "a"],
    [
      "host-containers-user-rejected",
      to115,
      "{ kind: ContainerConfig, runAs: { uid: 1 } }\n---\nkind: ContainerConfig",
      "a",
    ],
    ["host-containers-user-rejected", to115, "{}", ""],
    ["apiserver-webhook-file-rejected", to115, authorizer("KubeConfigFile"), "a"],
    ["apiserver-webhook-file-rejected", to115, authorizer("InClusterConfig"), ""],
    ["host-containers-restart", patch, "kind: ContainerConfig", "a"],
    ["host-containers-restart", patch, "kind: KubeletConfig", ""],
    ["ipvs-modules-not-loaded", to115, ipvs, "a,w"],
    ["ipvs-modules-not-loaded", to115, "{ kind: KubeProxyConfig, config: { mode: ipvs } }", "a,w"],
    [
      "ipvs-modules-not-loaded",
      to115,
      `${ipvs}\n---\n{ kind: KernelModuleConfig, name: ip_vs }`,
      "w",
    ],
    [
      "ipvs-modules-not-loaded",
      to115,
      `${ipvs}\nmachine: { kernel: { modules: [name: ip_vs] } }`,
      "w",
    ],
    ["ipvs-modules-not-loaded", to115, "cluster: { proxy: { mode: ipvs, disabled: true } }", ""],
    ["ipvs-modules-not-loaded", to115, "cluster: { proxy: { mode: nftables } }", ""],
    ["ipvs-modules-not-loaded", to114, ipvs, ""],
    ["containerd-settings-moved", to115, criFile("[metrics] address = 1"), "a"],
    ["containerd-settings-moved", to115, criFile("[debug] level = 1"), ""],
    [
      "containerd-settings-moved",
      to115,
      '{ kind: CRICustomizationConfig, content: "[grpc]" }',
      "a",
    ],
  ];
  for (const [code, hop, yaml, expected] of table)
    it(`${code} from ${hop.replace(" ", " to ")} names [${expected}] for ${JSON.stringify(yaml)}`, () => {
      const [from = "", to = ""] = hop.split(" ");
      const advisory = builtInMatrix.advisories.find((each) => each.code === code) ?? assert.fail();
      const nodes = [node("a", yaml), node("w", "{}")];
      const move = from.startsWith("3.") ? etcdHop(from, to, "a") : talosHop(from, to, "a", "w");
      const [match] = matchAdvisories([advisory], [move], nodes);
      assert.equal(match?.nodes.join() ?? "", expected);
    });

  const gate = "MutatingAdmissionPolicy=true";
  const api = "admissionregistration.k8s.io";
  for (const [hop, gates, apis, expected] of [
    ["1.33.4 1.34.3", `A=true,${gate}`, `${api}/v1alpha1=true`, "a,b"],
    ["1.33.4 1.34.3", gate, `${api}/v1alpha1=true,${api}/v1beta1=false`, "a,b"],
    ["1.33.4 1.34.3", gate, `${api}/v1alpha1=true,${api}/v1beta1=true`, ""],
    ["1.33.4 1.34.3", gate, "api/all=true", ""],
    ["1.33.4 1.34.3", "MutatingAdmissionPolicy=false", `${api}/v1alpha1=true`, ""],
    ["1.33.1 1.33.4", gate, `${api}/v1alpha1=true`, ""],
    ["1.35.1 1.36.0", gate, "", ""],
    ["1.33.4 1.36.0", gate, "", ""],
    ["1.35.1 1.36.0", "A=true", "scheduling.k8s.io/v1alpha1=true", "a,b"],
    ["1.34.3 1.35.1", "A=true", "scheduling.k8s.io/v1alpha1=true", ""],
  ] as const)
    it(`name [${expected}] from Kubernetes ${hop.replace(" ", " to ")} with ${gates} and ${apis}`, () => {
      const [from = "", to = ""] = hop.split(" ");
      const extraArgs = { "feature-gates": gates, "runtime-config": apis };
      const main = JSON.stringify({ cluster: { apiServer: { extraArgs } } });
      const own = JSON.stringify({ kind: "KubeAPIServerConfig", extraArgs });
      const nodes = [node("a", main), node("b", own), node("w", main)];
      const blockers = builtInMatrix.advisories.filter(({ severity }) => severity === "blocker");
      const matches = matchAdvisories(blockers, [kubernetesHop(from, to)], nodes);
      assert.equal(matches.flatMap((match) => match.nodes).join(), expected);
    });

  for (const [extension, from, to, expected] of [
    ["iscsi-tools", "1.13.7", "1.13.8", "iscsi-records-unreadable"],
    ["iscsi-tools", "1.12.11", "1.13.9", ""],
    ["iscsi-tools", "1.13.9", "1.13.8", "iscsi-records-unreadable"],
    ["drbd", "1.14.2", "1.14.4", "drbd-transport-not-loaded"],
    ["drbd", "1.14.2", "1.14.5", ""],
    ["zfs", "1.14.5", "1.14.4", "kernel-modules-not-loaded"],
    ["zfs", "1.14.0", "1.14.1", "sd-system-disk-not-found"],
    [
      "zfs",
      "1.14.0-rc.1",
      "1.14.0",
      "usb-system-disk-not-found,sd-system-disk-not-found,secure-boot-lockdown-off",
    ],
    ["iscsi-tools", "1.13.8", "1.13.9", ""],
    ["iscsi-tools", "1.13.0", "1.13.7", ""],
    ["nvidia-container-toolkit-lts", "1.12.11", "1.13.9", "nvidia-uses-cdi"],
    ["zfs", "1.12.11", "1.13.9", ""],
  ] as const)
    it(`are [${expected}] for ${extension} from ${from} to ${to}`, () => {
      const nodes = [node("w", "{}", [extension])];
      const matches = matchAdvisories(builtInMatrix.advisories, [talosHop(from, to, "w")], nodes);
      const codes = matches.map(({ advisory }) => advisory.code);
      assert.equal(codes.filter((code) => !ofHardware.includes(code)).join(), expected);
    });

  const ofHardware = [
    "vmware-guestinfo-not-read",
    "efi-entry-fails-installer",
    "arm64-kexec-reverts-upgrade",
  ];
  for (const [from, to, expected] of [
    ["1.14.2", "1.14.4", ofHardware],
    ["1.14.4", "1.14.5", ofHardware.slice(2)],
    ["1.14.5", "1.14.8", []],
  ] as const)
    it(`on hardware are [${expected.join()}] from ${from} to ${to}`, () => {
      const matches = matchAdvisories(
        builtInMatrix.advisories,
        [talosHop(from, to, "w")],
        [node("w", "{}")],
      );
      const codes = matches.map(({ advisory }) => advisory.code);
      assert.deepEqual(
        codes.filter((code) => ofHardware.includes(code)),
        expected,
      );
    });

  for (const [yaml, isBlocked] of [
    ["machine: { kernel: { modules: [{ name: drbd }] } }", true],
    ["machine: { kernel: { modules: [{ name: drbd }, { name: drbd_transport_tcp }] } }", false],
    ["{ kind: KernelModuleConfig, name: drbd }", true],
    ["{ kind: KernelModuleConfig, name: drbd-transport-tcp }", false],
  ] as const)
    it(`${isBlocked ? "block" : "allow"} DRBD on Talos 1.14.2 with ${yaml}`, () => {
      const hops = [talosHop("1.13.10", "1.14.2", "w")];
      const matches = matchAdvisories(builtInMatrix.advisories, hops, [node("w", yaml, ["drbd"])]);
      const blockers = matches
        .map(advisoryFinding)
        .filter(({ severity }) => severity === "blocker");
      assert.deepEqual(
        blockers.map(({ code }) => code),
        isBlocked ? ["drbd-transport-not-loaded"] : [],
      );
    });

  it("name the first and the last minor of etcd", () => {
    const hops = [etcdHop("3.5.26", "3.6.5", "a"), etcdHop("3.6.12", "3.7.4", "a")];
    const [match] = matchAdvisories(builtInMatrix.advisories, hops, [node("a", "{}")]);
    assert.match(match ? advisoryFinding(match).message : "", /etcd from 3\.5 to 3\.7\./);
  });

  it("cite an https source", () => {
    for (const { source } of builtInMatrix.advisories) assert.match(source, /^https:\/\//);
  });
});

describe("the bundled advisories for Kubernetes hops", () => {
  const volume = "kind: UserVolumeConfig";
  const discovery = (registries: string): string =>
    `cluster: { discovery: { enabled: true, registries: { ${registries} } } }`;
  const patch = kubernetesHop("1.35.1", "1.35.4");
  const fix = talosHop("1.12.4", "1.12.5", "w");
  const to132 = kubernetesHop("1.31.4", "1.32.4");
  // prettier-ignore
  const rows = [
    ["user volumes", volume, [patch], ["kubelet-restart-hangs"]],
    ["user volumes, if Talos is fixed too late", volume, [patch, fix], ["kubelet-restart-hangs"]],
    ["user volumes, if Talos is fixed first", volume, [fix, patch], []],
    ["a node without user volumes", "{}", [patch], []],
    ["the default discovery registries", discovery(""), [to132], ["kubernetes-discovery-forbidden"]],
    ["the service registry alone", discovery("kubernetes: { disabled: true }"), [to132], []],
    ["a bad patch", "{}", [kubernetesHop("1.30.3", "1.30.4")], ["kubelet-nfs-mounts-fail"]],
    ["leaving a bad patch", "{}", [kubernetesHop("1.30.4", "1.30.5")], []],
  ] as const;
  for (const [title, yaml, hops, expected] of rows)
    it(`are [${expected.join()}] for ${title}`, () => {
      const matches = matchAdvisories(builtInMatrix.advisories, hops, [node("w", yaml)]);
      assert.deepEqual(
        matches.map(({ advisory }) => advisory.code),
        expected,
      );
    });

  const next = kubernetesHop("1.35.4", "1.35.5");
  for (const [title, hops, begun, severity] of [
    ["a new upgrade", [patch], undefined, "blocker"],
    ["a revert", [kubernetesHop("1.35.4", "1.35.1")], undefined, "warning"],
    ["a hop that has begun", [patch], "1.35.4", "warning"],
    ["a new hop after one that has begun", [patch, next], "1.35.4", "blocker"],
  ] as const)
    it(`make the kubelet's hang a ${severity} for ${title}`, () => {
      const [match] = matchAdvisories(builtInMatrix.advisories, hops, [node("w", volume)], begun);
      assert.equal(match?.advisory.severity, severity);
    });
});
