import assert from "node:assert/strict";
import { stringify } from "yaml";
import { openCipher } from "../../../../../provider/backup/encryption/age";
import {
  clusterKeyIn,
  readClusterKey,
} from "../../../../../provider/backup/encryption/cluster-key";
import { loseEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { startCluster } from "../../../simulator/in-process/start-cluster";

/** The bytes 0 to 120, which is the length of an ECDSA P-256 key in DER. */
const body = Buffer.from(Array.from({ length: 121 }, (_, index) => index)).toString("base64");

function encodedKey(lineLength = 64, lineEnd = "\n"): string {
  const lines = body.match(new RegExp(`.{1,${String(lineLength)}}`, "g")) ?? [];
  const pem = ["-----BEGIN EC PRIVATE KEY-----", ...lines, "-----END EC PRIVATE KEY-----", ""];
  return Buffer.from(pem.join(lineEnd)).toString("base64");
}

const configuration = (key = encodedKey()) => ({
  machine: { ca: { key: "b3RoZXI=" } },
  cluster: { ca: { key: "b3RoZXI=" }, etcd: { ca: { crt: "Y3J0", key } } },
});

const authority = (kind: string): string =>
  stringify({ kind, issuingCA: { key: atob(encodedKey()) } });

const hex = (text: string): string | undefined => {
  const key = clusterKeyIn(text);
  return key && Buffer.from(key).toString("hex");
};

describe("clusterKeyIn", () => {
  // Backups depend on these values, so they must never change. The first is the output of:
  // openssl kdf -keylen 32 -kdfopt digest:SHA256 -kdfopt hexkey:000102…78 -kdfopt info:pulumi-talos-upgrade/backup/v1 HKDF
  const expected = "a1f32053fdc1ec309245e8bb2744160d47bc1aee467591a882ddd776a3a6c174";
  const recipient = "age16m7yqa2nntu4pln5d8644u0uczu7664mdxw9s5ephf3mgmjerfesy380jd";

  it("matches the test vector", async () => {
    const key = clusterKeyIn(stringify(configuration())) ?? assert.fail();
    assert.equal(Buffer.from(key).toString("hex"), expected);
    const cipher = await openCipher();
    assert.deepEqual(await cipher.recipientsOf(cipher.identityFrom(key)), [recipient]);
  });

  const forms = {
    "secrets.yaml": stringify({ certs: { os: { key: "b3RoZXI=" }, etcd: { key: encodedKey() } } }),
    "a later document": `kind: HostnameConfig\n---\n${stringify(configuration())}`,
    "a resource of talosctl get": stringify({ node: "a", spec: stringify(configuration()) }),
    "a resource of an older talosctl": stringify({ node: "a", spec: configuration() }),
    "an EtcdCAConfig": `${stringify({ cluster: {} })}---\n${authority("EtcdCAConfig")}`,
    "an EtcdCAConfig with a binary key": `kind: EtcdCAConfig\nissuingCA:\n  key: !!binary ${encodedKey()}`,
    "a resource with an EtcdCAConfig": stringify({
      spec: `version: v1alpha1\n---\n${authority("EtcdCAConfig")}`,
    }),
    "a PEM with other line breaks": stringify(configuration(encodedKey(76, "\r\n"))),
  };
  for (const [name, text] of Object.entries(forms))
    it(`finds the same key in ${name}`, () => {
      assert.equal(hex(text), expected);
    });

  const others = {
    "a worker's configuration": stringify({ cluster: { ca: { crt: "Y3J0", key: "" } } }),
    "a redacted configuration": stringify(configuration("******")),
    "the CA of Kubernetes": authority("KubeAPIServerCAConfig"),
    "an identity file": "# created\nAGE-SECRET-KEY-1ABC\n",
    "broken YAML": "cluster: [",
  };
  for (const [name, text] of Object.entries(others))
    it(`finds none in ${name}`, () => {
      assert.equal(hex(text), undefined);
    });
});

describe("readClusterKey", () => {
  it("needs one control-plane node, and no etcd", async () => {
    const { sim, ports, settle } = startCluster({ controlPlanes: 3, workers: 1, workloads: [] });
    const nodes = [...sim.nodes.values()];
    const members = nodes.filter(({ role }) => role === "controlplane");
    const addresses = nodes.map(({ address }) => address);
    for (const node of members) loseEtcd(sim, node);
    const [last = assert.fail(), ...down] = members.toReversed();
    for (const node of down) node.isUp = false;
    const key = await settle(readClusterKey(ports, addresses));
    assert.deepEqual(key, clusterKeyIn(last.machineConfig) ?? assert.fail());
    last.isUp = false;
    assert.equal(await settle(readClusterKey(ports, addresses)), undefined);
  });
});
