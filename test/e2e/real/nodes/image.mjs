// node image.mjs FOLDER: adds container images to those in FOLDER. Standard input lists them:
// [{"names": ["etcd:v3.6.9", …], "layers": ["/a/folder", …], "config": {"Entrypoint": […]}}, …]
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  createReadStream,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";

const store = process.argv[2];
const blobs = join(store, "blobs");
const namesFile = join(store, "names.json");
const mediaType = (kind) => `application/vnd.oci.image.${kind}`;

function putJson(value) {
  const text = JSON.stringify(value);
  const digest = `sha256:${createHash("sha256").update(text).digest("hex")}`;
  writeFileSync(join(blobs, digest), text);
  return { digest, size: Buffer.byteLength(text) };
}

async function putLayer(folder) {
  const file = join(blobs, `new-${process.pid}`);
  execFileSync("tar", [
    "--sort=name",
    "--numeric-owner",
    "--mtime=@0",
    "-C",
    folder,
    "-cf",
    file,
    ".",
  ]);
  const hash = createHash("sha256");
  await pipeline(createReadStream(file), hash);
  const digest = `sha256:${hash.digest("hex")}`;
  renameSync(file, join(blobs, digest));
  return { mediaType: mediaType("layer.v1.tar"), digest, size: statSync(join(blobs, digest)).size };
}

mkdirSync(blobs, { recursive: true });
const names = existsSync(namesFile) ? JSON.parse(readFileSync(namesFile, "utf8")) : {};
const layers = new Map();
for (const image of JSON.parse(readFileSync(0, "utf8"))) {
  for (const folder of image.layers)
    if (!layers.has(folder)) layers.set(folder, await putLayer(folder));
  const own = image.layers.map((folder) => layers.get(folder));
  const config = putJson({
    architecture: "amd64",
    os: "linux",
    config: image.config,
    rootfs: { type: "layers", diff_ids: own.map(({ digest }) => digest) },
  });
  const manifest = putJson({
    schemaVersion: 2,
    mediaType: mediaType("manifest.v1+json"),
    config: { mediaType: mediaType("config.v1+json"), ...config },
    layers: own,
  });
  for (const name of image.names) names[name] = manifest.digest;
}
writeFileSync(`${namesFile}.new`, JSON.stringify(names, undefined, 2));
renameSync(`${namesFile}.new`, namesFile);
