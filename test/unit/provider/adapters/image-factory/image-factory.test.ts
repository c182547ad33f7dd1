import assert from "node:assert/strict";
import { parseSchematic } from "../../../../../provider/inputs/schematic/canonical-schematic";
import {
  bearerToken,
  imageFactory,
  imageRegistry,
  registryQuestion,
} from "../../../../../provider/adapters/image-factory/image-factory";
import type { ImageFactory } from "../../../../../provider/ports/images";
import { armFault } from "../../../../../simulator/cluster/faults";
import { emptySchematic } from "../../../../../simulator/cluster/factory/registry";
import { rowsOf } from "../../../../support/rows-of";
import { serveSimulated } from "../../../simulator/image-factory/serve-world";
import { type Answers, notingClock, withDistrustedWeb, withWeb } from "./fake-web";

const factory = imageFactory({ clock: notingClock() });

describe("imageFactory", () => {
  it("learns versions, extensions and schematics from the sandbox", () =>
    serveSimulated(async ({ host }) => {
      const versions = await factory.versions(host);
      assert.ok(versions.includes("1.13.0") && !versions.includes("1.13.99"));
      const extensions = await factory.extensions(host, "1.13.0");
      assert.ok(extensions.some(({ name }) => name === "siderolabs/zfs"));
      assert.equal(await factory.schematic(host, emptySchematic), "customization: {}\n");
      assert.equal(await factory.schematic(host, "0".repeat(64)), undefined);
    }));

  it("posts a schematic and gets the id that we computed", () =>
    serveSimulated(async ({ host }) => {
      const schematic = parseSchematic({
        customization: { extraKernelArgs: ["a: b", "yes", "-x=1"], bootloader: "grub" },
      });
      assert.ok(typeof schematic !== "string");
      assert.equal(await factory.createSchematic(host, schematic.canonicalYaml), schematic.id);
      assert.equal(await factory.schematic(host, schematic.id), schematic.canonicalYaml);
    }));

  it("tells what the factory refuses, and a factory that cannot be reached", () =>
    serveSimulated(async ({ host, sim }) => {
      await assert.rejects(factory.createSchematic(host, "customisation: {}"), {
        kind: "other",
        message: /answers 400 \(invalid schematic: field customisation/,
      });
      await assert.rejects(factory.extensions(host, "1.99.0"), { kind: "not-found" });
      armFault(sim, { kind: "factory-unreachable" });
      await assert.rejects(factory.versions(host), { kind: "unreachable" });
    }));

  it("knows what is no factory", async () => {
    const questions: ((host: string, port: ImageFactory) => Promise<unknown>)[] = [
      (host, port) => port.versions(host),
      (host, port) => port.extensions(host, "1.13.0"),
      (host, port) => port.schematic(host, emptySchematic),
      (host, port) => port.createSchematic(host, ""),
    ];
    for (const [index, ask] of questions.entries())
      await withWeb(
        () => ({ status: 404, body: "404 page not found\n" }),
        async ({ host }) => {
          await assert.rejects(ask(host, factory), { kind: "unsupported" }, String(index));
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

  it("passes over entries that it does not understand", () =>
    withWeb(
      () => ({ status: 200, body: '["v1.13.0","latest",7,null,{"name":"siderolabs/zfs"}]' }),
      async ({ host }) => {
        assert.deepEqual(await factory.versions(host), ["1.13.0"]);
        assert.deepEqual(await factory.extensions(host, "1.13.0"), [{ name: "siderolabs/zfs" }]);
      },
    ));

  it("takes Go's null for an empty list", () =>
    withWeb(
      () => ({ status: 200, body: "null\n" }),
      async ({ host }) => {
        assert.deepEqual(await factory.versions(host), []);
      },
    ));
});

const clock = notingClock();

describe("imageRegistry", () => {
  it("finds what the sandbox serves: its factory's images, and with a token those of plain registries", () =>
    serveSimulated(async ({ host, sim }) => {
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

  it("tells refusals, failures and distrust apart from a missing image", async () => {
    const registry = imageRegistry({ clock });
    const answers: [number, string][] = [
      [401, "not-permitted"],
      [403, "not-permitted"],
      [500, "other"],
      [400, "other"],
    ];
    for (const [status, kind] of answers)
      await withWeb(
        () => ({ status }),
        async ({ host }) => {
          await assert.rejects(registry.exists(`${host}/a:v1`), { kind }, String(status));
        },
      );
    await withDistrustedWeb(async ({ host }) => {
      const secure = imageRegistry({ clock, mirrors: { "a.local": `https://${host}` } });
      await assert.rejects(secure.exists("a.local/a:v1"), {
        kind: "unreachable",
        message: /its certificate is not trusted/,
      });
    });
    await assert.rejects(registry.exists("https://a/b"), { kind: "other" });
  });

  it("wants a token once, and says when that is refused, too", () =>
    withWeb(
      ({ path }) =>
        path.startsWith("/token")
          ? { status: 200, body: '{"token":"t"}' }
          : { status: 401, headers: { "www-authenticate": "Bearer realm=/token" } },
      async ({ host, asked }) => {
        const registry = imageRegistry({ clock });
        await assert.rejects(registry.exists(`${host}/a:v1`), { kind: "not-permitted" });
        assert.equal(asked.length, 3);
      },
    ));

  it("takes the token to where a factory redirects, and asks with GET where HEAD is not known", () =>
    withWeb(
      ({ path, method, headers }) => {
        if (path.startsWith("/token")) return { status: 200, body: '{"token":"t"}' };
        if (path.startsWith("/v2/a/"))
          return { status: 307, headers: { location: "/v2/b/manifests/v1" } };
        if (headers.authorization !== "Bearer t")
          return { status: 401, headers: { "www-authenticate": "Bearer realm=/token" } };
        return { status: method === "HEAD" ? 405 : 200 };
      },
      async ({ host, asked }) => {
        assert.equal(await imageRegistry({ clock }).exists(`${host}/a:v1`), true);
        assert.equal(asked.at(-1), "GET /v2/b/manifests/v1");
      },
    ));
});

const digest = `sha256:${"ab".repeat(32)}`;

describe("registryQuestion", () => {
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
    it(`asks ${address} for ${reference}`, () => {
      const mirrors = { "quay.io": "127.0.0.1:5000" };
      const question = registryQuestion(reference, { clock: notingClock(), mirrors });
      assert.equal(question?.url.href, address);
      assert.equal(question.method, "HEAD");
      assert.match(question.headers?.accept ?? "", /oci\.image\.index.*docker\.distribution/);
    });
  }

  it("has no question for what is no reference", () => {
    assert.equal(registryQuestion("https://a/b", { clock: notingClock() }), undefined);
    const strange = "127.0.0.0.0.0.1:5000/installer:v1.13.0";
    assert.equal(registryQuestion(strange, { clock: notingClock() }), undefined);
  });
});

const options = { clock: notingClock() };

function tokenFor(
  challenge: string,
  answers: Answers,
): Promise<[string | undefined, readonly string[]]> {
  return withWeb(answers, async ({ host, asked }) => {
    const [, port = ""] = host.split(":");
    const told = challenge.replace("HOST", host).replace("PORT", port);
    const headers = new Headers({ "www-authenticate": told });
    const url = new URL(`http://${host}/v2/a/manifests/v1`);
    return [await bearerToken({ status: 401, headers, url, text: "" }, options), asked];
  });
}

describe("bearerToken", () => {
  const challenge = 'Bearer realm="http://HOST/token",service="s",scope="repository:a/b:pull"';

  it("is fetched from where the challenge says, for what it says", async () => {
    const [token, asked] = await tokenFor(challenge, () => ({
      status: 200,
      body: '{"token":"t"}',
    }));
    assert.equal(token, "t");
    assert.deepEqual(asked, ["GET /token?service=s&scope=repository%3Aa%2Fb%3Apull"]);
  });

  it("is also found as an access token, beside another challenge and without quotes", async () => {
    const other = "Basic realm=x, Bearer realm=/token,service=s";
    const [token] = await tokenFor(other, () => ({ status: 200, body: '{"access_token":"t"}' }));
    assert.equal(token, "t");
  });

  it("is none where no challenge asks for one", async () => {
    const answers: Answers = () => ({ status: 200 });
    assert.deepEqual(await tokenFor('Basic realm="x"', answers), [undefined, []]);
    assert.deepEqual(await tokenFor("Bearer service=s", answers), [undefined, []]);
  });

  it("is refused to strangers, or is none", async () => {
    for (const answer of [
      { status: 403 },
      { status: 200, body: "{}" },
      { status: 200, body: "no" },
    ])
      await assert.rejects(
        tokenFor(challenge, () => answer),
        { kind: "not-permitted" },
      );
  });

  it("is none for a long challenge without a value, which is not searched from each of its places", async () => {
    const [token] = await tokenFor(`Bearer ${"a".repeat(300_000)}`, () => ({ status: 404 }));
    assert.equal(token, undefined);
  });

  it("is not fetched over plain HTTP from elsewhere", async () => {
    // The same server under an address that does not count as loopback.
    const elsewhere = 'Bearer realm="http://0.0.0.0:PORT/token"';
    await assert.rejects(
      tokenFor(elsewhere, () => ({ status: 200 })),
      /plain HTTP/,
    );
  });
});
