/** Minor numbers, as a half-open range: `[12, 16]` is 1.12 to 1.15. */
type MinorRange = readonly [from: number, before: number];

export interface MinorRanges {
  /** The Talos minors that it can be installed from. */
  readonly host: MinorRange;
  /** The Kubernetes minors that it supports. */
  readonly kubernetes: MinorRange;
}

interface TalosMinor extends MinorRanges {
  /** The newest release in the simulated registries. */
  readonly latest: string;
}

/**
 * The ranges are from v1.15.0 pkg/machinery/compatibility/talos1*, and the releases are those of December 2026.
 * Deliberately not shared with the provider, so that a bug in its release data is detected.
 */
export const talosMinors: Readonly<Record<string, TalosMinor>> = {
  "1.7": { latest: "1.7.7", host: [4, 9], kubernetes: [25, 31] },
  "1.8": { latest: "1.8.4", host: [5, 10], kubernetes: [26, 32] },
  "1.9": { latest: "1.9.6", host: [8, 11], kubernetes: [27, 33] },
  "1.10": { latest: "1.10.9", host: [8, 12], kubernetes: [28, 34] },
  "1.11": { latest: "1.11.6", host: [9, 13], kubernetes: [29, 35] },
  "1.12": { latest: "1.12.12", host: [10, 14], kubernetes: [30, 36] },
  "1.13": { latest: "1.13.14", host: [11, 15], kubernetes: [31, 37] },
  "1.14": { latest: "1.14.9", host: [12, 16], kubernetes: [32, 38] },
  "1.15": { latest: "1.15.0", host: [13, 17], kubernetes: [33, 39] },
};
