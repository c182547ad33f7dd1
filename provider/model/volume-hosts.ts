import { fieldsOf, textIn } from "./fields";

/**
 * The host that serves a pod's volume or a PersistentVolume over NFS, SMB or iSCSI. The CSI drivers for these name it in
 * the attributes `server`, `source` and `targetPortal`.
 */
export function volumeHost(volume: unknown): string | undefined {
  const { nfs, iscsi, csi } = fieldsOf(volume);
  const attributes = fieldsOf(nfs ?? iscsi ?? fieldsOf(csi)["volumeAttributes"]);
  const { server, source, targetPortal } = attributes;
  const share = /^\/\/([^/]+)/.exec(textIn(source) ?? "")?.[1];
  const host = textIn(server) ?? share ?? textIn(targetPortal)?.replace(/:\d+$/, "");
  return host?.replace(/^\[|\]$/g, "");
}
