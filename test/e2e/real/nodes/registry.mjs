// node registry.mjs FOLDER ADDRESS PORT [PREFIX]: a read-only container registry of the images that image.mjs has put into FOLDER.
// If two images match, the one whose name has the prefix is served.
import { createReadStream, existsSync, readFileSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { URL } from "node:url";

const [store, address, port, prefix] = process.argv.slice(2);

function find(path) {
  const [, name, kind, reference] = /^\/v2\/(.+)\/(manifests|blobs)\/([^/]+)$/.exec(path) ?? [];
  if (!name) return undefined;
  const names = JSON.parse(readFileSync(join(store, "names.json"), "utf8"));
  const digest = /^sha256:[0-9a-f]{64}$/.test(reference)
    ? reference
    : (names[`${prefix}/${name}:${reference}`] ??
      names[`${name}:${reference}`] ??
      findEtcdOfMinor(names, `${name}:${reference}`));
  const file = join(store, "blobs", digest ?? "none");
  return existsSync(file) ? { kind, digest, file, size: statSync(file).size } : undefined;
}

// A run pulls the etcd of the released Talos patch in advance, while every patch here is built with that of its .0.
function findEtcdOfMinor(names, image) {
  const [minor] = /^etcd:v\d+\.\d+\.(?=\d{1,2}$)/.exec(image) ?? [];
  return minor && Object.entries(names).find(([name]) => name.startsWith(minor))?.[1];
}

function answer(request, response) {
  const { pathname } = new URL(request.url, "http://registry");
  if (/^\/v2\/?$/.test(pathname)) return response.end("{}");
  const found = find(pathname);
  console.log(
    new Date().toISOString(),
    request.socket.remoteAddress,
    request.method,
    request.url,
    found ? "found" : "unknown",
  );
  if (!found) {
    response.writeHead(404, { "content-type": "application/json" });
    return response.end(
      JSON.stringify({ errors: [{ code: "MANIFEST_UNKNOWN", message: "manifest unknown" }] }),
    );
  }
  const { kind, digest, file, size } = found;
  const [, first, last] = /^bytes=(\d+)-(\d*)$/.exec(request.headers.range ?? "") ?? [];
  const start = Number(first ?? 0);
  const end = last ? Number(last) : size - 1;
  response.writeHead(first ? 206 : 200, {
    "content-type":
      kind === "manifests"
        ? "application/vnd.oci.image.manifest.v1+json"
        : "application/octet-stream",
    "content-length": end - start + 1,
    "docker-content-digest": digest,
    ...(first && { "content-range": `bytes ${start}-${end}/${size}` }),
  });
  if (request.method === "HEAD") return response.end();
  createReadStream(file, { start, end }).pipe(response);
}

createServer(answer).listen(Number(port), address);
