import assert from "node:assert/strict";
import { parseAllDocuments } from "yaml";
import { readStoredConfiguration } from "../../../../provider/observe/configuration-reader";
import { nodeVersions } from "../../../../provider/plan/running-versions";
import { buildNode } from "../../../support/snapshot-builder";

type Documents = readonly [main: { machine?: object; cluster?: object }, ...others: object[]];

function read([main, ...others]: Documents, type = "controlplane") {
  const documents = [{ ...main, machine: { type, ...main.machine } }, ...others];
  const text = documents.map((each) => JSON.stringify(each)).join("\n---\n");
  return readStoredConfiguration(text) ?? assert.fail(text);
}

const own = (kind: string, image: string) => ({ apiVersion: "v1alpha1", kind, image });
const [kubelet, apiServer, old] = [
  "k/kubelet:v1.36.4",
  "k/kube-apiserver:v1.36.4",
  "k/old:v1.35.1",
];
const oldLayout = {
  machine: { kubelet: { image: kubelet } },
  cluster: { apiServer: { image: apiServer } },
};
const newLayout = [own("KubeletConfig", kubelet), own("KubeAPIServerConfig", apiServer)] as const;
const unattended = { kind: "UnattendedInstallConfig", installer: { image: "k/installer:v1.14.0" } };

/** The node's configuration (none in maintenance mode), the stored one, and the documents of the patch. */
const cases: Readonly<
  Record<string, readonly [Documents | undefined, Documents, readonly object[]]>
> = {
  "keeps the old layout": [[oldLayout], [{ machine: { kubelet: { image: old } } }], [oldLayout]],
  "follows a file that is migrated": [
    [oldLayout],
    [{}, own("KubeletConfig", old), own("KubeAPIServerConfig", old)],
    newLayout,
  ],
  "follows a file that is migrated back": [[{}, ...newLayout], [oldLayout], [oldLayout]],
  "follows the file for each component": [
    [oldLayout],
    [{ machine: { kubelet: { image: old } } }, own("KubeAPIServerConfig", old)],
    [{ machine: oldLayout.machine }, newLayout[1]],
  ],
  "leaves an UnattendedInstallConfig alone": [
    [{ ...oldLayout, machine: { ...oldLayout.machine, install: { image: old } } }],
    [{}, unattended],
    [oldLayout],
  ],
  "gives a component that the node does not configure the cluster's version": [
    [{}, ...newLayout],
    [{}, ...newLayout, own("KubeProxyConfig", old)],
    [...newLayout, own("KubeProxyConfig", "k/old:v1.36.1")],
  ],
  "gives a new machine the cluster's version, and keeps its installer": [
    undefined,
    [
      { machine: { install: { image: old } } },
      own("KubeletConfig", "k:5000/kubelet:v1.35.0-rc.1-fat@sha256:ab"),
    ],
    [own("KubeletConfig", "k:5000/kubelet:v1.36.1-fat")],
  ],
  "keeps the digest of the cluster's version": [
    undefined,
    [{}, own("KubeletConfig", "k/kubelet:v1.36.1@sha256:ab")],
    [own("KubeletConfig", "k/kubelet:v1.36.1@sha256:ab")],
  ],
};

describe("nodeVersions", () => {
  const nodeWith = (documents: Documents) =>
    buildNode({ role: "controlplane", number: 1 }, read(documents));
  const parse = (patch: string) =>
    [...parseAllDocuments(patch)].map((each): unknown => each.toJS());

  for (const [title, [running, stored, expected]] of Object.entries(cases))
    it(title, () => {
      const { patch } = nodeVersions(running && nodeWith(running), read(stored), "1.36.1");
      assert.deepEqual(parse(patch), expected);
    });

  it("sets the running installer in machine.install", () => {
    const stored = read([{ machine: { install: { image: old } } }]);
    const { patch, installerImage } = nodeVersions(nodeWith([{}, unattended]), stored, undefined);
    assert.match(installerImage, /:v1\.12\.0$/);
    assert.deepEqual(parse(patch), [{ machine: { install: { image: installerImage } } }]);
  });

  it("gives a new worker only the kubelet", () => {
    const { patch } = nodeVersions(undefined, read([oldLayout], "worker"), "1.36.4");
    assert.deepEqual(parse(patch), [{ machine: oldLayout.machine }]);
  });
});
