import { msg } from "../../errors/message";
import { clusterCommand } from "../../errors/shell-commands";
import type { Finding } from "../../model/plan";
import type { Facts } from "../facts";

/**
 * The boot menu leaves the failed entry as the default, and an installer overwrites the other one (v1.13.9
 * …/bootloader/grub/upgrade.go, …/bootloader/sdboot/sdboot.go). No run can correct that by itself: `talosctl rollback`
 * switches between the entries, so after an operator's rollback it would start the failed system.
 *
 * A network boot of the old version looks the same, because only ISOs halt on an installed machine (pkg/imager/imager.go).
 */
export function otherBootEntries({ bootedFromMenu = [] }: Facts): readonly Finding[] {
  return bootedFromMenu.map(({ name, address, talosVersion }) => ({
    code: "boot-entry-not-default",
    severity: "blocker",
    node: name,
    message: `Talos ${talosVersion} seems to have been started from the boot menu or the network after the failed upgrade. The failed image is then still the default entry, and the next installation would delete the only system that works.`,
    remedy: msg`If it boots over PXE, put its disk first in the boot order, and reboot it instead of a rollback. Otherwise drain the node. Unless someone has already rolled it back, make the running system the default, which reboots it: ${clusterCommand`talosctl rollback -n ${address}`}. If someone has, a reboot clears this finding: ${clusterCommand`talosctl reboot -n ${address}`}`,
  }));
}
