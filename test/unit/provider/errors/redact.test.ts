import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import fc from "fast-check";
import {
  findSecrets,
  redact,
  redactOutput,
  rememberSecrets,
} from "../../../../provider/errors/redact";

const pem = generateKeyPairSync("rsa", { modulusLength: 2048 })
  .privateKey.export({ type: "pkcs8", format: "pem" })
  .toString();

describe("redact", () => {
  const bodyLine = pem.split("\n")[3] ?? "";

  it("redacts complete, truncated and base64-encoded PEM blocks", () => {
    assert.equal(redact(`before ${pem.trim()} after`), "before [redacted] after");
    assert.equal(redact(`before ${pem.slice(0, 300)}`), "before [redacted]");
    const encoded = Buffer.from(pem).toString("base64");
    assert.equal(redact(`key: ${encoded} end`), "key: [redacted] end");
  });

  it("redacts a single line of a key in command output", () => {
    assert.equal(redactOutput(`${bodyLine}\nnext`), "[redacted]\nnext");
  });

  it("redacts tokens and secrets by their key name", () => {
    assert.equal(redact("token: abcdef.0123456789abcdef"), "token: [redacted]");
    assert.equal(redact('"secret": "c2VjcmV0c2VjcmV0c2VjcmV0"'), '"secret": "[redacted]"');
  });

  it("keeps digests, addresses and paths", () => {
    const text = [
      "image factory.talos.dev/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:v1.13.0",
      "ghcr.io/siderolabs/installer@sha256:376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba",
      'error updating node "10.0.0.2": rpc error: code = Unavailable desc = connection error',
      'etcd snapshot saved to "/backups/prod/2026-11-23/etcd.db" (4128 bytes)',
    ].join("\n");
    assert.equal(redactOutput(text), text);
    const path = "cannot open /srv/infrastructure/clusters/production/talos/backups/etcd/snapshots";
    assert.equal(redact(path), path);
  });

  for (const [address, clean] of [
    ["https://anna:pw@prometheus:9090/api", "https://[redacted]@prometheus:9090/api"],
    ["https://anna:p/w@prometheus", "https://[redacted]@prometheus"],
    ["https://prometheus:9090/a@b", "https://prometheus:9090/a@b"],
    ["https://s3/b?X-Amz-Signature=1f&part=2", "https://s3/b?X-Amz-Signature=[redacted]&part=2"],
    ["https://talos/x?region=eu#a@b", "https://talos/x?region=eu#a@b"],
  ] as const)
    it(`redacts only the credentials in ${address}`, () => {
      assert.equal(redact(`fetch ${address} failed`), `fetch ${clean} failed`);
    });

  it("redacts any line of a key in any context", () => {
    const lines = pem.split("\n").filter((line) => line.length === 64);
    fc.assert(
      fc.property(fc.constantFrom(...lines), fc.lorem(), (line, words) => {
        const clean = redactOutput(`${words} ${line} ${words}`);
        assert.ok(!clean.includes(line), "the line is still there");
      }),
    );
  });

  it("terminates on a megabyte of repeated pattern prefixes", () => {
    for (const piece of [" ", "key: ", "key:   ", "-----BEGIN ", "-----END A", "a", "=", '"'])
      assert.ok(redactOutput(`key: ${piece.repeat(1_000_000 / piece.length)}`).length > 0);
  });
});

describe("rememberSecrets", () => {
  const settings = {
    kubeconfig:
      "users:\n- user:\n    token: unsaid-one\n    password: 'unsaid-two'\n" +
      "    exec:\n      env:\n      - name: VAULT_TOKEN\n        value: unsaid-eleven\n",
    hooks: {
      beforeRun: [
        { webhook: "https://hooks.example.org/services/T0/unsaid-three" },
        { command: ["curl", "-H", "Authorization: Bearer unsaid-four", "--token", "unsaid-five"] },
        { command: ["sh", "-c", "PGPASS=unsaid-nine psql; curl -u anna:unsaid-ten https://db"] },
        { command: ["kubectl", "get", "secret", "certificate-of-web", "--bypass=enabled"] },
      ],
    },
    healthChecks: [{ prometheus: { url: "https://anna:unsaid-six@prometheus" } }],
    backup: {
      stores: [{ kind: "module", options: { accessKey: "unsaid-seven", region: "north" } }],
    },
    schematic:
      "customization:\n  extraKernelArgs: ['siderolink.api=grpc://x?jointoken=unsaid-eight']",
    drain: { leave: { matchExpressions: [{ key: "node-role", operator: "Exists" }] } },
  };

  for (const settings of [
    "POSTGRES_PASSWORD=postgres",
    "description: uses basic authentication",
    "client-key: /etc/pki/talos/clients/admin.key",
    "client-key: ops.key",
    "GOOGLE_APPLICATION_CREDENTIALS=/ci/gcp.json",
    '["eks", "get-token", "--cluster-name", "west"]',
    "auth:\n  username: admin",
    '{"context":"admin@my-secret","kubeconfigPath":"a"}',
    '{"args":["get-token","--cluster-name=north-1"]}',
    '{"command":["./check","-u","http://prometheus:9090/"]}',
    "image: https://registry.example.org:5000/talos/installer@sha256:0123",
    "image: https://factory.talos.dev/installer/abc@sha256:0123",
  ])
    it(`finds none in ${settings}`, () => {
      assert.deepEqual(findSecrets(settings), []);
    });

  it("redacts a whole key when only its first line was remembered from folded text", () => {
    const key = Buffer.from(pem).toString("base64");
    rememberSecrets(`key: ${key.slice(0, 80)}\n  ${key.slice(80)}`);
    assert.equal(redact(`it says ${key}`), "it says [redacted]");
  });

  it("redacts remembered secrets without their context, and nothing else", () => {
    const names = "one two three four five six seven eight nine ten eleven".split(" ");
    const quoted = names.map((name) => `it says "unsaid-${name}"`);
    for (const text of quoted) assert.equal(redact(text), text);
    rememberSecrets(JSON.stringify(settings));
    for (const text of quoted) assert.doesNotMatch(redact(text), /unsaid/);
    const known = "certificate-of-web in north, enabled, node-role, hooks.example.org, curl, anna";
    assert.equal(redact(known), known);
  });

  it("terminates on a megabyte of repeated pattern prefixes", () => {
    for (const piece of ["token", "token: ", "--token ", "-", "://", "://a:", "key:", "bearer "])
      assert.ok(
        findSecrets(`${piece.repeat(1_000_000 / piece.length)}"\n"password: unsaid-last`).includes(
          "unsaid-last",
        ),
        piece,
      );
  });
});
