/**
 * Earlier releases of talosctl 1.12 read only the first document of a machine configuration from a node before Talos 1.12.
 * `patch` and `edit` then delete the other documents (siderolabs/talos#12787, fixed by 1f989dfb0).
 */
export const documentLossFixedIn = "1.12.5";

/** A shell command that fails with one of those clients. */
export const clientCheck = `talosctl version --client | awk '/v1.12.(0|1|2|3|4)($|-)/ { print "Use talosctl ${documentLossFixedIn} or later"; exit 1 }'`;
