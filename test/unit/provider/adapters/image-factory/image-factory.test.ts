import assert from "node:assert/strict";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import {
  bearerToken,
  imageFactory,
  imageRegistry,
  manifestRequest,
} from "../../../../../provider/adapters/image-factory/image-factory";
import type { ImageFactory } from "../../../../../provider/ports/images";
import { armFault } from "../../../../../simulator/cluster/faults";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import { rowsOf } from "../../../../support/rows-of";
import { serveCluster } from "../../../simulator/image-factory/serve-cluster";
import { type Responder, recordingClock, withUntrustedWeb, withWeb } from "./fake-web";

const factory = imageFactory({ clock: recordingClock() });

describe("imageFactory", () => {
  it("reads versions, extensions and schematics from the simulator", () =>
    serveCluster(async ({ host }) => {
      const versions = await factory.versions(host);
      assert.ok(versions.includes("1.13.0") && !versions.includes("1.13.99"));
      const extensions = await factory.extensions(host, "1.13.0");
      assert.ok(extensions.some(({ name }) => name === "siderolabs/zfs"));
      assert.equal(await factory.schematic(host, emptySchematic), "customization: {}\n");
      assert.equal(await factory.schematic(host, "0".repeat(64)), undefined);
    }));

  it("uploads a schematic and receives the locally computed ID", () =>
    serveCluster(async ({ host }) => {
      const schematic = parseSchematic({
        customization: { extraKernelArgs: ["a: b", "yes", "-x=1"], bootloader: "grub" },
      });
      assert.ok(typeof schematic !== "string");
      assert.equal(await factory.createSchematic(host, schematic.canonicalYaml), schematic.id);
      assert.equal(await factory.schematic(host, schematic.id), schematic.canonicalYaml);
    }));

  it("reports rejected requests and an unreachable factory", () =>
    serveCluster(async ({ host, sim }) => {
      await assert.rejects(factory.createSchematic(host, "customisation: {}"), {
        kind: "other",
        message: /returned HTTP 400 \(invalid schematic: field customisation/,
      });
      await assert.rejects(factory.extensions(host, "1.99.0"), { kind: "not-found" });
      armFault(sim, { kind: "factory-unreachable" });
      await assert.rejects(factory.versions(host), { kind: "unreachable" });
    }));

  it("detects a server that is not a factory", async () => {
    const calls: ((host: string, port: ImageFactory) => Promise<unknown>)[] = [
      (host, port) => port.versions(host),
      (host, port) => port.extensions(host, "1.13.0"),
      (host, port) => port.schematic(host, emptySchematic),
      (host, port) => port.createSchematic(host, ""),
    ];
    for (const [index, call] of calls.entries())
      await withWeb(
        () => ({ status: 404, body: "404 page not found\n" }),
        async ({ host }) => {
          await assert.rejects(call(host, factory), { kind: "unsupported" }, String(index));
        },
      );
    for (const body of ["<html>", "{}", '"x"'])
      await withWeb(
        () => ({ status: 200, body }),
        async ({ host }) => {
          await assert.rejects(factory.versions(host), { kind: "unsupported" }, body);
          await assert.rejects(factory.createSchematic(host, ""), { kind: "unsupported" }, body);
        },
      );
  });

  it("skips entries that it cannot parse", () =>
    withWeb(
      () => ({ status: 200, body: '["v1.13.0","latest",7,null,{"name":"siderolabs/zfs"}]' }),
      async ({ host }) => {
        assert.deepEqual(await factory.versions(host), ["1.13.0"]);
        assert.deepEqual(await factory.extensions(host, "1.13.0"), [{ name: "siderolabs/zfs" }]);
      },
    ));

  it("treats Go's null as an empty list", () =>
    withWeb(
      () => ({ status: 200, body: "null\n" }),
      async ({ host }) => {
        assert.deepEqual(await factory.versions(host), []);
      },
    ));
});

const clock = recordingClock();

describe("imageRegistry", () => {
  it("finds factory images, and images of plain registries with a token", () =>
    serveCluster(async ({ host, sim }) => {
      const registry = imageRegistry({
        clock,
        mirrors: { "ghcr.io": host, "registry.k8s.io": host, "factory.talos.dev": host },
      });
      const installer = `metal-installer/${emptySchematic}`;
      assert.equal(await registry.exists(`${host}/${installer}:v1.13.0`), true);
      assert.equal(await registry.exists(`factory.talos.dev/${installer}:v1.13.0`), true);
      assert.equal(await registry.exists(`factory.talos.dev/${installer}:v1.13.99`), false);
      assert.equal(await registry.exists("ghcr.io/siderolabs/installer:v1.13.0"), true);
      assert.equal(await registry.exists("ghcr.io/siderolabs/installer:v1.14.0"), false);
      assert.equal(await registry.exists("registry.k8s.io/kube-apiserver:v1.35.1"), true);
      const image = `factory.talos.dev/${installer}:v1.13.0`;
      armFault(sim, { kind: "image-missing", reference: image });
      assert.equal(await registry.exists(image), false);
      armFault(sim, { kind: "factory-unreachable" });
      await assert.rejects(registry.exists(image), { kind: "unreachable" });
    }));

  it("reads the architectures of an index, and of an image for one platform", () => {
    const linux = (architecture: string) => ({ os: "linux", architecture });
    const platforms = [linux("arm64"), { os: "windows", architecture: "amd64" }];
    const bodies = new Map<string, object>([
      ["/v2/a/b/manifests/index", { manifests: platforms.map((platform) => ({ platform })) }],
      ["/v2/a/b/manifests/single", { config: { digest: "sha256:1" } }],
      ["/v2/a/b/manifests/other", {}],
      ["/v2/a/b/blobs/sha256:1", linux("amd64")],
    ]);
    return withWeb(
      ({ path }) => ({
        status: bodies.has(path) ? 200 : 404,
        body: JSON.stringify(bodies.get(path) ?? {}),
      }),
      async ({ host }) => {
        const read = (tag: string) => imageRegistry({ clock }).architectures(`${host}/a/b:${tag}`);
        assert.deepEqual(await read("index"), ["arm64"]);
        assert.deepEqual(await read("single"), ["amd64"]);
        assert.equal(await read("missing"), undefined);
        await assert.rejects(read("other"), { kind: "other" });
      },
    );
  });

  it("distinguishes denied access, server errors and untrusted certificates from a missing image", async () => {
    const registry = imageRegistry({ clock });
    const responses: [number, string][] = [
      [401, "not-permitted"],
      [403, "not-permitted"],
      [500, "other"],
      [400, "other"],
    ];
    for (const [status, kind] of responses)
      await withWeb(
        () => ({ status }),
        async ({ host }) => {
          await assert.rejects(registry.exists(`${host}/a:v1`), { kind }, String(status));
        },
      );
    await withUntrustedWeb(async ({ host }) => {
      const secure = imageRegistry({ clock, mirrors: { "a.local": `https://${host}` } });
      await assert.rejects(secure.exists("a.local/a:v1"), {
        kind: "unreachable",
        message: /certificate .*not trusted/,
      });
    });
    await assert.rejects(registry.exists("https://a/b"), { kind: "other" });
  });

  it("requests one token and reports if it is rejected", () =>
    withWeb(
      ({ path }) =>
        path.startsWith("/token")
          ? { status: 200, body: '{"token":"t"}' }
          : { status: 401, headers: { "www-authenticate": "Bearer realm=/token" } },
      async ({ host, requests }) => {
        const registry = imageRegistry({ clock });
        await assert.rejects(registry.exists(`${host}/a:v1`), { kind: "not-permitted" });
        assert.equal(requests.length, 3);
      },
    ));

  it("sends the token to the redirect target, and falls back from HEAD to GET", () =>
    withWeb(
      ({ path, method, headers }) => {
        if (path.startsWith("/token")) return { status: 200, body: '{"token":"t"}' };
        if (path.startsWith("/v2/a/"))
          return { status: 307, headers: { location: "/v2/b/manifests/v1" } };
        if (headers.authorization !== "Bearer t")
          return { status: 401, headers: { "www-authenticate": "Bearer realm=/token" } };
        return { status: method === "HEAD" ? 405 : 200 };
      },
      async ({ host, requests }) => {
        assert.equal(await imageRegistry({ clock }).exists(`${host}/a:v1`), true);
        assert.equal(requests.at(-1), "GET /v2/b/manifests/v1");
      },
    ));
});

const digest = `sha256:${"ab".repeat(32)}`;

describe("manifestRequest", () => {
  const cases = rowsOf(`
    ghcr.io/a/b:v1           | https://ghcr.io/v2/a/b/manifests/v1
    ghcr.io/a/b              | https://ghcr.io/v2/a/b/manifests/latest
    ghcr.io/a/b:v1@${digest} | https://ghcr.io/v2/a/b/manifests/${digest}
    registry.local:5000/a:v1 | https://registry.local:5000/v2/a/manifests/v1
    localhost:5000/a:v1      | http://localhost:5000/v2/a/manifests/v1
    nginx:1                  | https://registry-1.docker.io/v2/library/nginx/manifests/1
    docker.io/me/nginx:1     | https://registry-1.docker.io/v2/me/nginx/manifests/1
    quay.io/a:1              | http://127.0.0.1:5000/v2/a/manifests/1?ns=quay.io
  `);
  for (const [reference = "", address = ""] of cases) {
    it(`requests ${address} for ${reference}`, () => {
      const mirrors = { "quay.io": "127.0.0.1:5000" };
      const request = manifestRequest(reference, { clock: recordingClock(), mirrors });
      assert.equal(request?.url.href, address);
      assert.equal(request.method, "HEAD");
      assert.match(request.headers?.accept ?? "", /oci\.image\.index.*docker\.distribution/);
    });
  }

  it("returns undefined for an invalid reference", () => {
    assert.equal(manifestRequest("https://a/b", { clock: recordingClock() }), undefined);
    const strange = "127.0.0.0.0.0.1:5000/installer:v1.13.0";
    assert.equal(manifestRequest(strange, { clock: recordingClock() }), undefined);
  });
});

const options = { clock: recordingClock() };

function tokenFor(
  challenge: string,
  responses: Responder,
): Promise<[string | undefined, readonly string[]]> {
  return withWeb(responses, async ({ host, requests }) => {
    const [, port = ""] = host.split(":");
    const header = challenge.replace("HOST", host).replace("PORT", port);
    const headers = { "www-authenticate": header };
    const url = new URL(`http://${host}/v2/a/manifests/v1`);
    return [await bearerToken({ status: 401, headers, url, text: "" }, options), requests];
  });
}

describe("bearerToken", () => {
  const challenge = 'Bearer realm="http://HOST/token",service="s",scope="repository:a/b:pull"';

  it("is fetched from the challenge's realm, with its service and scope", async () => {
    const [token, requests] = await tokenFor(challenge, () => ({
      status: 200,
      body: '{"token":"t"}',
    }));
    assert.equal(token, "t");
    assert.deepEqual(requests, ["GET /token?service=s&scope=repository%3Aa%2Fb%3Apull"]);
  });

  it("accepts access_token, several challenges and unquoted values", async () => {
    const other = "Basic realm=x, Bearer realm=/token,service=s";
    const [token] = await tokenFor(other, () => ({ status: 200, body: '{"access_token":"t"}' }));
    assert.equal(token, "t");
  });

  it("is undefined without a Bearer realm", async () => {
    const responses: Responder = () => ({ status: 200 });
    assert.deepEqual(await tokenFor('Basic realm="x"', responses), [undefined, []]);
    assert.deepEqual(await tokenFor("Bearer service=s", responses), [undefined, []]);
  });

  it("fails if anonymous access is denied or no token is returned", async () => {
    for (const response of [
      { status: 403 },
      { status: 200, body: "{}" },
      { status: 200, body: "no" },
    ])
      await assert.rejects(
        tokenFor(challenge, () => response),
        { kind: "not-permitted" },
      );
  });

  it("parses a long challenge without a value in linear time", async () => {
    const [token] = await tokenFor(`Bearer ${"a".repeat(300_000)}`, () => ({ status: 404 }));
    assert.equal(token, undefined);
  });

  it("is not fetched over plain HTTP from a non-loopback host", async () => {
    // The same server, at an address that does not count as loopback.
    const elsewhere = 'Bearer realm="http://0.0.0.0:PORT/token"';
    await assert.rejects(
      tokenFor(elsewhere, () => ({ status: 200 })),
      /plain HTTP/,
    );
  });
});
