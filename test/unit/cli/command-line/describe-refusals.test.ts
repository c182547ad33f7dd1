import assert from "node:assert/strict";
import { describeRefusals, readHazards } from "../../../../cli/command-line/describe-refusals";
import type { Refusal } from "../../../../provider/model/plan";
import { hazards } from "../../../../provider/model/request";
import { colouredPaint, plainPaint } from "./paint";

const hints = {
  allowed: ["downgrade"] as const,
  flagsFor: ({ talos, kubernetes }: { talos: string; kubernetes: string }) =>
    `--to ${talos}/${kubernetes}`,
};

const downtime: Refusal = {
  code: "CONTROL_PLANE_DOWNTIME",
  message: "The API would be down.",
  hazard: "control-plane-downtime",
};

const unknown: Refusal = {
  code: "TALOS_UNKNOWN",
  message: "It is not known.",
  hazard: undefined,
  nearest: { talos: "1.14.0", kubernetes: "1.36.1" },
};

describe("describeRefusals", () => {
  it("prints nothing without refusals", () => {
    assert.equal(describeRefusals([], hints, plainPaint), "");
  });

  it("suggests --allow flags, including those already given", () => {
    assert.equal(
      describeRefusals([downtime], hints, plainPaint),
      "Refused.\n[CONTROL_PLANE_DOWNTIME] The API would be down.\nOn this command line: --allow downgrade --allow control-plane-downtime\n",
    );
  });

  it("suggests retry-fallback for nodes that fell back", () => {
    const fellBack: Refusal = { ...downtime, code: "A", message: "B.", hazard: undefined };
    const refusals = [{ ...fellBack, retry: "cp-2" }, downtime];
    assert.match(
      describeRefusals(refusals, { ...hints, retried: ["cp-1"] }, plainPaint),
      /--allow downgrade --allow control-plane-downtime --allow retry-fallback:cp-1 --allow retry-fallback:cp-2\n$/,
    );
    assert.doesNotMatch(describeRefusals([fellBack], hints, plainPaint), /command line/);
  });

  it("names the nearest pair once, and no hazard that would not help", () => {
    assert.equal(
      describeRefusals([downtime, unknown, unknown], hints, plainPaint),
      `Refused.
[CONTROL_PLANE_DOWNTIME] The API would be down.
[TALOS_UNKNOWN] It is not known.
[TALOS_UNKNOWN] It is not known.
Nearest: Talos 1.14.0, Kubernetes 1.36.1. Use: --to 1.14.0/1.36.1
`,
    );
  });

  it("is red if colours are enabled", () => {
    assert.ok(
      describeRefusals([downtime], hints, colouredPaint).startsWith("\u001b[31mRefused.\u001b[39m"),
    );
  });
});

describe("readHazards", () => {
  it("accepts every hazard and removes duplicates", () => {
    assert.deepEqual(readHazards([...hazards, ...hazards]), { hazards, validationErrors: [] });
  });

  it("reports each unknown name with a suggestion or the list of hazards", () => {
    assert.deepEqual(readHazards(["downgrad", "downgrade", "luck"]), {
      hazards: ["downgrade"],
      validationErrors: [
        { property: "--allow", reason: '"downgrad" is not a hazard: did you mean downgrade?' },
        {
          property: "--allow",
          reason: `"luck" is not a hazard: the hazards are ${hazards.join(", ")}`,
        },
      ],
    });
  });
});
