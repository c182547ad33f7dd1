import { create } from "@bufbuild/protobuf";
import { type Timestamp, timestampFromDate } from "@bufbuild/protobuf/wkt";
import { status } from "@grpc/grpc-js";
import {
  ContainerDriver,
  type ContainerdInstance,
  ContainerdNamespace,
} from "../../proto/generated/common_pb";
import {
  type ImageListRequest,
  type ImageListResponse,
  ImageListResponseSchema,
  type ImagePullRequest,
  type ImagePullResponse,
  ImagePullResponseSchema,
  type ImageServiceListResponse,
  ImageServiceListResponseSchema,
  type ImageServicePullResponse,
  ImageServicePullResponseSchema,
  type InstallArtifactsSource,
  ImageServicePullLayerProgress_Status as LayerStatus,
  type LifecycleServiceUpgradeResponse,
  LifecycleServiceUpgradeResponseSchema,
} from "../../proto/generated/machine_pb";
import { pinned } from "../../cluster/factory/registry";
import { type NodeCall, refuseBefore, StatusError } from "../router/node-call";
import { pauseImage } from "../../cluster/add-ons/install-objects";

/** `MachineService.ImagePull`: responds when the pull is complete. */
export async function imagePull(
  { operations, sim, node }: NodeCall,
  { namespace, reference }: Pick<ImagePullRequest, "namespace" | "reference">,
): Promise<ImagePullResponse> {
  const request = { namespace: namespaceOf(namespace), image: reference };
  await operations.pullImage(sim, node, request, () => undefined);
  return create(ImagePullResponseSchema, { messages: [{}] });
}

/** `MachineService.ImageList`. */
export async function imageList(
  call: NodeCall,
  { namespace }: Pick<ImageListRequest, "namespace">,
  send: (frame: ImageListResponse) => void,
): Promise<void> {
  for (const image of imagesOf(call, namespace)) send(create(ImageListResponseSchema, image));
  return Promise.resolve();
}

interface ListedImage {
  readonly name: string;
  readonly digest: string;
  readonly size: bigint;
  readonly createdAt: Timestamp;
}

/** Each image is listed three times: by tag, by repository and digest, and by digest alone. */
function imagesOf(call: NodeCall, namespace: ContainerdNamespace | undefined): ListedImage[] {
  const name = namespaceOf(namespace);
  // Every pod's sandbox runs it.
  const names = new Set([...call.node.images[name], ...(name === "cri" ? [pauseImage] : [])]);
  return [...names].toSorted().flatMap((tagged) => {
    const byDigest = pinned(tagged);
    const [, digest = ""] = byDigest.split("@");
    const createdAt = timestampFromDate(call.calendar(0));
    const names = [tagged, byDigest, digest];
    return names.map((name) => ({ name, digest, size: 96_000_000n, createdAt }));
  });
}

type Containerd = Pick<ContainerdInstance, "namespace">;

const imageService = "machine.ImageService";

/** `ImageService.Pull`, from Talos 1.13: progress of each layer, then the reference with its digest. */
export async function imageServicePull(
  { operations, sim, node }: NodeCall,
  { containerd, imageRef }: { readonly containerd?: Containerd; readonly imageRef: string },
  send: (frame: ImageServicePullResponse) => void,
): Promise<void> {
  refuseBefore(node, "1.13.0", imageService);
  const request = { namespace: storeOf(containerd), image: imageRef };
  const { name } = await operations.pullImage(sim, node, request, (progress) => {
    const value = {
      layerId: progress.layer,
      progress: {
        status: progress.isComplete ? LayerStatus.DOWNLOAD_COMPLETE : LayerStatus.DOWNLOADING,
        offset: BigInt(progress.offset),
        total: BigInt(progress.total),
      },
    };
    send(create(ImageServicePullResponseSchema, { response: { case: "pullProgress", value } }));
  });
  send(create(ImageServicePullResponseSchema, { response: { case: "name", value: name } }));
}

/** `ImageService.List`, from Talos 1.13. */
export async function imageServiceList(
  call: NodeCall,
  { containerd }: { readonly containerd?: Containerd },
  send: (frame: ImageServiceListResponse) => void,
): Promise<void> {
  refuseBefore(call.node, "1.13.0", imageService);
  const images = imagesOf(call, containerd?.namespace);
  for (const image of images) send(create(ImageServiceListResponseSchema, image));
  return Promise.resolve();
}

type Namespace = "system" | "cri" | "inmem";

/** Maps a containerd namespace to the simulator's name. An unknown one is the system namespace, as in Talos. */
export function namespaceOf(namespace: ContainerdNamespace | undefined): Namespace {
  return namespace === ContainerdNamespace.NS_CRI ? "cri" : "system";
}

/** The driver CONTAINERD is the in-memory instance (v1.13.9 cmd/talosctl/cmd/talos/image.go, containerdInstance). */
function storeOf(containerd: Partial<ContainerdInstance> | undefined): Namespace {
  return containerd?.driver === ContainerDriver.CONTAINERD
    ? "inmem"
    : namespaceOf(containerd?.namespace);
}

type Source = Pick<InstallArtifactsSource, "imageName">;

/**
 * `LifecycleService.Upgrade`, from Talos 1.13: the installer's output, then its exit code, which is sent even if it is 0.
 *
 * @throws StatusError InvalidArgument without an image (v1.13.0 internal/app/lifecycle/lifecycle.go).
 */
export async function lifecycleUpgrade(
  { operations, sim, node }: NodeCall,
  { containerd, source }: { readonly containerd?: Containerd; readonly source?: Source },
  send: (frame: LifecycleServiceUpgradeResponse) => void,
): Promise<void> {
  refuseBefore(node, "1.13.0", "machine.LifecycleService");
  const image = source?.imageName ?? "";
  if (image === "" && !node.isInstalling) {
    throw new StatusError(status.INVALID_ARGUMENT, "installer image name is required");
  }
  const progress = (
    response: { case: "message"; value: string } | { case: "exitCode"; value: number },
  ): void => {
    send(create(LifecycleServiceUpgradeResponseSchema, { progress: { response } }));
  };
  const request = { namespace: storeOf(containerd), image };
  const { exitCode } = await operations.upgradeLifecycle(sim, node, request, (line) => {
    progress({ case: "message", value: `${line}\n` });
  });
  progress({ case: "exitCode", value: exitCode });
}
