import { create } from "@bufbuild/protobuf";
import { listDirectory, mountsOf } from "../../cluster/node/ephemeral";
import {
  type FileInfo,
  FileInfoSchema,
  type ListRequest,
  type MountsResponse,
  MountsResponseSchema,
} from "../../proto/generated/machine_pb";
import type { NodeCall } from "../router/node-call";

/** The directory itself, and then its entries (v1.13.0 pkg/archiver/walker.go). */
export async function list(
  { sim, node }: NodeCall,
  { root }: Pick<ListRequest, "root">,
  send: (frame: FileInfo) => void,
): Promise<void> {
  for (const relativeName of [".", ...listDirectory(sim, node, root)]) {
    const name = relativeName === "." ? root : `${root}/${relativeName}`;
    send(create(FileInfoSchema, { name, relativeName, isDir: true }));
  }
  return Promise.resolve();
}

export function mounts({ sim, node }: NodeCall): MountsResponse {
  const stats = mountsOf(sim, node).map(({ path, source, sizeBytes, availableBytes }) => ({
    filesystem: source,
    size: BigInt(sizeBytes),
    available: BigInt(availableBytes),
    mountedOn: path,
  }));
  return create(MountsResponseSchema, { messages: [{ stats }] });
}
