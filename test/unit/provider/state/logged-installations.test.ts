import assert from "node:assert/strict";
import { parseInstallationLogs } from "../../../../provider/state/logged-installations";

const image = "factory.talos.dev/metal-installer/abc:v1.14.9";
const other = "ghcr.io/siderolabs/installer:v1.13.9";
const fields = '"component": "machined", "service": "lifecycle"';
const info = "2027-01-04T10:00:00.000Z \u001b[34mINFO\u001b[0m";

const formats = {
  "1.13": {
    start: (name: string) => `[talos] starting upgrade: installer_image=${name}, disk=/dev/sda`,
    completed: "[talos] upgrade completed successfully: exit_code=0",
    failed: "[talos] upgrade failed: exit_code=1",
  },
  "1.14": {
    start: (name: string) =>
      `${info} starting upgrade {${fields}, "installer_image": "${name}", "disk": "/dev/sda"}`,
    completed: `${info} upgrade completed {${fields}, "exit_code": 0}`,
    failed: `${info} upgrade failed {${fields}, "exit_code": 1}`,
  },
  "1.15": {
    start: (name: string) =>
      `[talos] upgrade via LifecycleService started {${fields}, "installer_image": "${name}", "disk": "/dev/sda"}`,
    completed: `[talos] upgrade via LifecycleService succeeded {${fields}}`,
    failed: `[talos] upgrade via LifecycleService failed {${fields}, "exit_code": 1}`,
  },
};

describe("parseInstallationLogs", () => {
  for (const [minor, { start, completed, failed }] of Object.entries(formats)) {
    const quoted = `${info} upgrade progress {${fields}, "message": "${completed}"}`;
    const early = `${info} upgrade progress {${fields}, "message": "pre-flight checks failed"}`;
    const rows = [
      ["no installation", ["machined OK [/machine.MachineService/Version]"], undefined],
      ["a completed one", [start(image), completed], { image, isComplete: true }],
      ["a failed one", [start(image), failed], { image, isComplete: false }],
      ["one that has failed before its first change", [start(image), early, failed], undefined],
      ["a start without an end", [start(image)], { image, isComplete: false }],
      [
        "an end that the installer only quotes",
        [start(image), quoted],
        { image, isComplete: false },
      ],
      ["a log that has wrapped", [completed], undefined],
      [
        "a failure after a success",
        [start(image), completed, start(other), failed],
        { image, isComplete: true },
      ],
      [
        "a success after a failure",
        [start(other), failed, start(image), completed],
        { image, isComplete: true },
      ],
      [
        "two successes",
        [start(other), completed, start(image), completed],
        { image, isComplete: true },
      ],
    ] as const;
    for (const [title, lines, expected] of rows)
      it(`reads ${title} on Talos ${minor}`, () => {
        const kernel = lines.filter((line) => !line.includes("upgrade progress")).join("\n");
        assert.deepEqual(parseInstallationLogs({ machined: lines.join("\n"), kernel }), expected);
      });

    for (const [title, machined] of [
      ["nothing", []],
      ["only its end", [completed]],
      ["only a later failure", [start(other), early, failed]],
    ] as const)
      it(`finds an installation in the kernel log of Talos ${minor} if machined's has ${title}`, () => {
        const kernel = [start(image), completed, start(other), failed].join("\n");
        const found = parseInstallationLogs({ machined: machined.join("\n"), kernel });
        assert.deepEqual(found, { image, isComplete: true });
      });
  }
});
