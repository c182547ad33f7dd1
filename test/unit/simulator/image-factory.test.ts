import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { startImageFactory } from "../../../simulator/image-factory";
import { emptySchematic, findImage } from "../../../simulator/cluster/factory/registry";
import { armFault } from "../../../simulator/cluster/faults";
import { serveCluster } from "./image-factory/serve-cluster";
import { smallCluster } from "./cluster/fixtures/small-cluster";

describe("the image factory server", () => {
  it("serves the static routes, and HEAD without a body", () =>
    serveCluster(async ({ get }) => {
      for (const path of ["/healthz", "/readyz", "/v2/", "/v2"])
        assert.equal((await get(path)).status, 200, path);
      const head = await get("/versions", { method: "HEAD" });
      assert.equal(head.status, 200);
      assert.equal(await head.text(), "");
      assert.ok(Number(head.headers.get("content-length")) > 0);
    }));

  it("rejects unknown paths and methods", () =>
    serveCluster(async ({ get }) => {
      assert.equal((await get("/nothing")).status, 404);
      assert.equal((await get("/versions", { method: "POST" })).status, 405);
      assert.equal((await get("/schematics")).status, 405);
    }));

  it("rejects an oversized body", () =>
    serveCluster(async ({ get }) => {
      const answer = await get("/schematics", { method: "POST", body: "#".repeat(2_000_000) });
      assert.equal(answer.status, 400);
    }));
});

describe("releases over HTTP", () => {
  it("list Talos versions with a v prefix, excluding broken ones", () =>
    serveCluster(async ({ get }) => {
      const versions = (await (await get("/versions")).json()) as string[];
      assert.ok(versions.includes("v1.13.0") && !versions.includes("v1.13.99"));
      assert.deepEqual(await (await get("/versions?broken=true")).json(), []);
    }));

  it("list extensions and overlays of a version, with and without v", () =>
    serveCluster(async ({ get }) => {
      for (const version of ["v1.12.0", "1.12.0"]) {
        const answer = await get(`/version/${version}/extensions/official`);
        const extensions = (await answer.json()) as Record<string, string>[];
        const zfs = extensions.find(({ name }) => name === "siderolabs/zfs");
        assert.deepEqual(Object.keys(zfs ?? {}), [
          "name",
          "ref",
          "digest",
          "author",
          "description",
        ]);
      }
      const overlays = await (await get("/version/v1.12.0/overlays/official")).json();
      assert.ok(Array.isArray(overlays) && overlays.length === 1);
    }));

  it("return 404 for an unreleased version", () =>
    serveCluster(async ({ get }) => {
      for (const kind of ["extensions", "overlays"])
        assert.equal((await get(`/version/v1.99.0/${kind}/official`)).status, 404);
    }));
});

describe("schematics over HTTP", () => {
  it("can be posted as YAML or JSON and read back", () =>
    serveCluster(async ({ get, sim }) => {
      const extensions = { officialExtensions: ["siderolabs/zfs"] };
      const body = JSON.stringify({ customization: { systemExtensions: extensions } });
      const posted = await get("/schematics", { method: "POST", body });
      assert.equal(posted.status, 201);
      const { id, schematic } = (await posted.json()) as { id: string; schematic: string };
      assert.ok(sim.schematics.has(id));
      const read = await get(`/schematics/${id}`);
      assert.equal(read.headers.get("content-type"), "application/yaml");
      assert.equal(await read.text(), schematic);
      const again = await get("/schematics", { method: "POST", body: schematic });
      assert.deepEqual(await again.json(), { id, schematic });
    }));

  it("return 400 if invalid and 404 if unknown", () =>
    serveCluster(async ({ get }) => {
      const refused = await get("/schematics", { method: "POST", body: "customisation: {}" });
      assert.equal(refused.status, 400);
      assert.match(await refused.text(), /customisation/);
      const missing = await get(`/schematics/${"0".repeat(64)}`);
      assert.equal(missing.status, 404);
      assert.equal(await missing.text(), "schematic not found\n");
      assert.equal((await get(`/schematics/${emptySchematic}`)).status, 200);
    }));
});

const path = `/v2/metal-installer/${emptySchematic}/manifests`;

describe("manifests over HTTP", () => {
  it("need no token on the factory, and HEAD returns the digest of the GET body", () =>
    serveCluster(async ({ get }) => {
      const answer = await get(`${path}/v1.13.0`);
      const digest = createHash("sha256")
        .update(await answer.text())
        .digest("hex");
      assert.equal(answer.headers.get("content-type"), "application/vnd.oci.image.index.v1+json");
      const head = await get(`${path}/v1.13.0`, { method: "HEAD" });
      assert.equal(head.headers.get("docker-content-digest"), `sha256:${digest}`);
    }));

  it("fail on the factory for an unknown schematic or version, a missing extension or a fault", () =>
    serveCluster(async ({ get, sim }) => {
      const unknown = `/v2/metal-installer/${"0".repeat(64)}/manifests/v1.13.0`;
      assert.equal((await get(unknown)).status, 404);
      assert.equal((await get(`${path}/v1.99.0`)).status, 404);
      const body =
        "customization: {systemExtensions: {officialExtensions: [siderolabs/xdma-driver]}}";
      const posted = await get("/schematics", { method: "POST", body });
      const { id } = (await posted.json()) as { id: string };
      assert.equal((await get(`/v2/installer/${id}/manifests/v1.12.0`)).status, 200);
      assert.equal((await get(`/v2/installer/${id}/manifests/v1.13.0`)).status, 400);
      const reference = `factory.talos.dev/metal-installer/${emptySchematic}:v1.13.0`;
      armFault(sim, { kind: "image-missing", reference });
      assert.equal((await get(`${path}/v1.13.0`)).status, 404);
    }));

  it("require an anonymous token on a plain registry", () =>
    serveCluster(async ({ get }) => {
      const manifest = "/v2/siderolabs/installer/manifests/v1.13.0?ns=ghcr.io";
      const refused = await get(manifest);
      assert.equal(refused.status, 401);
      const challenge = refused.headers.get("www-authenticate") ?? "";
      const realm = /^Bearer realm="([^"]+)"/.exec(challenge)?.[1] ?? "";
      assert.match(challenge, /scope="repository:siderolabs\/installer:pull"/);
      const { token } = (await (await fetch(realm)).json()) as { token: string };
      const headers = { authorization: `Bearer ${token}` };
      assert.equal((await get(manifest, { headers })).status, 200);
      const gone = manifest.replace("v1.13.0", "v1.14.0");
      assert.equal((await get(gone, { headers })).status, 404);
    }));
});

describe("startImageFactory", () => {
  it("serves on loopback, and nodes can pull images from its host", async () => {
    const { sim } = smallCluster();
    const { host, close } = await startImageFactory(sim);
    const image = `${host}/metal-installer/${emptySchematic}:v1.13.0`;
    assert.match(host, /^127\.0\.0\.1:\d+$/);
    assert.equal((await fetch(`http://${host}/healthz`)).status, 200);
    assert.equal(findImage(sim, image)?.kind, "installer");
    await close();
    assert.equal(findImage(sim, image), undefined);
    await assert.rejects(fetch(`http://${host}/healthz`));
  });

  it("drops connections while unreachable, but nodes can still pull", async () => {
    const { sim } = smallCluster();
    const { host, close } = await startImageFactory(sim);
    const clear = armFault(sim, { kind: "factory-unreachable" });
    await assert.rejects(fetch(`http://${host}/versions`));
    assert.equal(
      findImage(sim, `${host}/metal-installer/${emptySchematic}:v1.13.0`)?.kind,
      "installer",
    );
    clear();
    assert.equal((await fetch(`http://${host}/versions`)).status, 200);
    await close();
  });
});
