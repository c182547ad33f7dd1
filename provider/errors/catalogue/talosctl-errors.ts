import { optional } from "../error-entry";

const installAdvice = ({ download = "a talosctl", failed = optional() }): string =>
  `Install ${download} from https://github.com/siderolabs/talos/releases on PATH, or set PULUMI_TALOS_UPGRADE_TALOSCTL to its path.` +
  (failed === ""
    ? ""
    : " To download it from a mirror or a directory, set PULUMI_TALOS_UPGRADE_TALOS_RELEASES to that location.");

const whyNotDownloaded = (failed: string): string =>
  failed === "" ? "" : ` Download failed: ${failed}.`;

export const talosctlErrors = {
  TALOSCTL_MISSING: {
    title: "Cannot find talosctl.",
    why: ({ wanted = "", looked = "", seen = "", failed = optional() }) =>
      `This upgrade needs talosctl ${wanted}. Searched: ${looked}. Found: ${seen}.${whyNotDownloaded(failed)}`,
    next: installAdvice,
  },
  TALOSCTL_TOO_OLD: {
    title: "talosctl is too old for this upgrade.",
    why: ({ wanted = "", looked = "", seen = "", failed = optional() }) =>
      `This upgrade needs talosctl ${wanted}, the newest minor version that is requested or that a node runs. Searched: ${looked}. Found: ${seen}.${whyNotDownloaded(failed)}`,
    next: installAdvice,
  },
  TALOSCTL_NOT_STARTED: {
    title: "Cannot start talosctl.",
    why: ({ path = "", reason = "" }) => `${path}: ${reason}.`,
    next: ({ path = "talosctl" }) => `Try: ${path} version --client`,
  },
  TALOSCTL_UNREADABLE: {
    title: "Cannot read the version of talosctl.",
    why: ({ path = "" }) => `"${path} version --client --short" printed no Talos version.`,
    next: ({ path = "talosctl" }) =>
      `Check that ${path} is talosctl, or set PULUMI_TALOS_UPGRADE_TALOSCTL to the right one.`,
  },
};
