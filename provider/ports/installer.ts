export interface InstallOptions {
  readonly deadlineMs: number;
  /** The image was pulled into the namespace `inmem` instead of `system`. */
  readonly isInMemory?: boolean;
}

/** How a request to run the installer ended. */
export type InstallResult =
  /** `output` is the end of what the installer printed. It may quote the machine configuration. */
  | { readonly kind: "exited"; readonly exitCode: number; readonly output: string }
  /** Talos did not start the installer. */
  | { readonly kind: "refused"; readonly reason: string }
  /** Another installer is running on the node. */
  | { readonly kind: "busy" }
  /** The response was lost. The installer may have started, and then finishes without a client. */
  | { readonly kind: "disconnected"; readonly reason: string };

/** The lifecycle API of Talos 1.13 and later. `node` is a node's Talos address. */
export interface Installer {
  /**
   * Installs an image that the node has pulled, without a reboot. Sends the request at most once, and throws PortError
   * only if it has not sent it.
   */
  install(node: string, image: string, options: InstallOptions): Promise<InstallResult>;
  /** Whether an installer is running. A concurrent `install` on the same node may be refused as busy. */
  isInstalling(node: string): Promise<boolean>;
}
