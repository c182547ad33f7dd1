/** The logs of a node's operating system. They may contain secrets. Every method throws PortError. */
export interface NodeLogs {
  /** The kernel's ring buffer. */
  kernelLog(node: string): Promise<string>;
  /** The last lines of a Talos service, such as `etcd`. Default: 1,000 lines. */
  serviceLog(node: string, id: string, lines?: number): Promise<string>;
}
