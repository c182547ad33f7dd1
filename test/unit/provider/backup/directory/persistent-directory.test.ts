import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import {
  checkBackupDirectory,
  checkJobBackup,
  isStoredOnlyLocally,
  missingMount,
  requirePersistentBackup,
  warnIfBackupEphemeral,
} from "../../../../../provider/backup/directory/persistent-directory";
import { parseRequest } from "../../../../../provider/inputs/parse-request";
import { memoryFiles } from "../../../../../simulator/in-process/memory-files";
import { assertLike } from "../../../../support/assert-like";
import { rowsOf } from "../../../../support/rows-of";
import { idle, view } from "../../../cli/plan/example-view";
import { inputContext, minimalInputs } from "../../inputs/minimal-inputs";
import { buildRequest } from "../../../../support/request-builder";
import { workstation } from "../stored-backups";
import { sampleError } from "../../../../support/sample-error";
import { userDirectoriesIn } from "../../../../support/user-directories";
import type { UserDirectories } from "../../../../../provider/model/home-directory";

/** A pod of the Pulumi Kubernetes Operator with a persistent volume at /backups. */
const operator = `\
1 0 0:1 / / rw - overlay overlay rw,lowerdir=/l,upperdir=/c/snapshots/22/fs,workdir=/c/snapshots/22/work
2 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/share /share rw - ext4 /dev/sda1 rw
3 1 8:2 / /backups rw - ext4 /dev/sdb rw
4 1 0:90 / /nas rw - nfs4 nas:/x rw
`;

const volumes = "/var/lib/kubelet/pods/9dcdb600-4156-4b7b-afcc-f8c06cb0e474/volumes";

const docker = `\
722 605 0:71 / / rw,relatime master:300 - overlay overlay rw,lowerdir=/var/lib/docker/overlay2/l/7HF:/var/lib/docker/overlay2/l/DW4,upperdir=/var/lib/docker/overlay2/ddef053be23b2751/diff,workdir=/var/lib/docker/overlay2/ddef053be23b2751/work
723 722 0:74 / /proc rw,nosuid,nodev,noexec,relatime - proc proc rw
724 722 0:75 / /dev rw,nosuid - tmpfs tmpfs rw,size=65536k,mode=755
730 722 8:1 /srv/checkout /program rw,relatime - ext4 /dev/sda1 rw
731 722 8:1 /var/lib/docker/volumes/backups/_data /named rw,relatime - ext4 /dev/sda1 rw
732 722 8:1 /var/lib/docker/volumes/${"4f".repeat(32)}/_data /unnamed rw,relatime - ext4 /dev/sda1 rw
733 722 0:99 / /with\\040blank rw,relatime - tmpfs tmpfs rw
`;

const pod = `\
5095 4090 0:444 / / rw,relatime - overlay overlay rw,lowerdir=/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/21/fs,upperdir=/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/22/fs,workdir=/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots/22/work
5167 5095 8:1 ${volumes}/kubernetes.io~empty-dir/share /share rw,relatime - ext4 /dev/sda1 rw,discard
5168 5095 259:6 ${volumes.slice("/var".length)}/kubernetes.io~empty-dir/talos /on-talos rw,relatime - xfs /dev/nvme0n1p6 rw
5169 5095 0:80 / /in-memory rw,relatime - tmpfs tmpfs rw,size=1024k
5170 5095 8:32 / /claim rw,relatime - ext4 /dev/sdc rw
5171 5095 0:90 /exports/backups /nfs rw,relatime - nfs4 nas:/exports/backups rw,vers=4.2
5172 5095 8:1 /srv/backups /host-path rw,relatime - ext4 /dev/sda1 rw
5173 5095 8:1 /opt/local-path-provisioner/pvc-1_ns_backups /local-path rw,relatime - ext4 /dev/sda1 rw
5174 5169 8:32 /inner /in-memory/claim rw,relatime - ext4 /dev/sdc rw
`;

const podman = `\
1 0 0:45 / / rw,nodev,relatime - fuse.fuse-overlayfs fuse-overlayfs rw,user_id=0,group_id=0,default_permissions,allow_other
`;

const laptop = `\
28 1 254:0 / / rw,relatime - ext4 /dev/vda rw,discard
29 28 0:50 / /run rw,nosuid - tmpfs tmpfs rw,mode=755
30 28 0:51 /@data /data rw,relatime - btrfs /dev/sda2 rw,subvol=/@data
31 28 0:52 / /srv/remote rw,nosuid - fuse.sshfs alice@nas:/srv rw
`;

/** An overlay with an in-memory upper layer, as on a live system. */
const live =
  "22 1 0:21 / / rw,relatime - overlay overlay rw,lowerdir=/l,upperdir=/cow/upper,workdir=/w\n";

interface Machine {
  /** Undefined on systems without a mount table. */
  readonly mounts?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly programDirectory?: string;
  readonly userDirectories?: UserDirectories;
}

const inPod = { KUBERNETES_SERVICE_HOST: "10.96.0.1" };
const machines: Readonly<Record<string, Machine>> = {
  operator: { mounts: operator },
  docker: { mounts: docker },
  pod: { mounts: pod },
  "pod with its env": { mounts: pod, environment: inPod },
  "pod without mounts": { mounts: "", environment: inPod },
  "Kata pod": {
    mounts: "1 0 0:45 / / rw,relatime - virtiofs kataShared rw\n",
    environment: inPod,
  },
  "operator's pod": {
    mounts: operator,
    environment: inPod,
    userDirectories: userDirectoriesIn("/share"),
  },
  "pod on a volume": {
    mounts: operator,
    environment: inPod,
    userDirectories: userDirectoriesIn("/backups"),
  },
  "pod with its program on a volume": {
    mounts: operator,
    environment: inPod,
    programDirectory: "/backups/source",
  },
  "docker with a home": { mounts: docker, userDirectories: userDirectoriesIn("/unnamed") },
  "Kata workspace": {
    mounts: "2 1 0:46 /x /share rw - virtiofs none rw\n",
    environment: inPod,
    userDirectories: userDirectoriesIn("/share"),
  },
  podman: { mounts: podman },
  laptop: { mounts: laptop },
  "covered disk": { mounts: `${laptop}40 28 0:60 / / rw - tmpfs tmpfs rw\n` },
  "live system": { mounts: live },
  macOS: {},
  "odd system": { mounts: "one\n - \ntwo three - four" },
  Jenkins: { environment: { JENKINS_URL: "https://ci.example.org" } },
  Deployments: {
    mounts: operator,
    environment: { PULUMI_CI_SYSTEM: "Pulumi Deployments" },
    programDirectory: "/backups/clone/program",
  },
};

/** Returns the preview's warnings and the run's error. */
async function assess(backup: object, name: string) {
  const [variable = "", value] = name.split("=");
  const { mounts, ...changed }: Machine = machines[name] ?? {
    environment: { [variable]: value ?? assert.fail(name) },
  };
  const context = { ...inputContext, ...changed };
  const machine = {
    missingMount: (path: string) =>
      Promise.resolve(path.startsWith("/mnt/gone") ? "nothing is mounted at /mnt/gone" : undefined),
    readMounts: mounts === undefined ? undefined : () => Promise.resolve(mounts),
    inputContext: () => context,
    assertCanHoldBackups: (path: string) =>
      path === "/read-only"
        ? Promise.reject(sampleError("BACKUP_FOLDER_UNWRITABLE"))
        : Promise.resolve(),
    resolveFile: (path: string) => {
      if (path.startsWith("/link/")) return Promise.reject(new Error("there is none"));
      return Promise.resolve({ path: path === "/link" ? "/backups/linked" : path, mode: 0o700 });
    },
  };
  const parsed = parseRequest({ ...minimalInputs, backup }, context);
  assert.equal(parsed.kind, "request", JSON.stringify(parsed));
  await checkBackupDirectory(parsed.request, machine);
  assert.deepEqual(await checkJobBackup(parsed.request, idle.plan, machine), []);
  const findings = await checkJobBackup(parsed.request, view.plan, machine);
  const warnings: string[] = [];
  await warnIfBackupEphemeral(parsed.request, machine, {
    warn: (line) => void warnings.push(render(line)),
  });
  const refusal = await requirePersistentBackup(parsed.request, machine).then(
    () => "",
    (error: unknown) => String(error),
  );
  return { warnings: warnings.join("\n"), refusal, findings };
}

describe("backup location persistence", () => {
  // A run fails if the backup would be lost. If it only may be lost, the preview warns.
  const places = rowsOf(`
    docker             | /srv/talos-backups          | would | container's writable layer
    docker             | /program/talos-backups      | stays
    docker             | /programs                   | would | container's writable layer
    docker             | /named                      | stays
    docker             | /unnamed/x                  | may   | docker run --rm
    docker             | /with blank/x               | would | memory only (tmpfs at /with blank)
    pod                | /backups                    | would | container's writable layer
    pod                | /share/talos-backups        | would | emptyDir volume (/share)
    pod                | /on-talos                   | would | emptyDir
    pod                | /in-memory/x                | would | memory only
    pod                | /in-memory/claim/x          | stays
    pod                | /claim/x                    | stays
    pod                | /nfs                        | stays
    pod                | /host-path                  | stays
    pod                | /local-path                 | stays
    pod with its env   | /claim                      | stays
    pod without mounts | /backups                    | stays
    Kata pod           | /backups                    | would | container's writable layer
    podman             | /srv/x                      | would | container's writable layer
    laptop             | /srv/x                      | stays
    laptop             | /data/program/talos-backups | stays
    laptop             | /srv/remote                 | stays
    covered disk       | /srv/x                      | would | memory only
    live system        | /srv/x                      | may   | restart
    macOS              | /data/x                     | stays
    odd system         | /x                          | stays
    operator           | /link/talos                 | stays
    operator           | /mnt/gone/talos             | would | be on the system disk: nothing is mounted at /mnt/gone
    operator's pod     |                             | would | emptyDir
    Kata workspace     |                             | would | default directory
    Kata workspace     | /share/backups              | stays
    pod on a volume    |                             | stays
    pod with its program on a volume |               | would | default directory
    docker             |                             | would | container's writable layer
    docker with a home |                             | would | docker run --rm
    live system        |                             | would | restart
    laptop             |                             | stays
    CI=true            |                             | would | CI is set
    CI=true            | /srv/program/talos-backups  | may   | CI job
    CI=true            | /mnt/backups                | stays
    CI=                |                             | stays
    CI=0               |                             | stays
    CI=False           |                             | stays
    TF_BUILD=True      |                             | would | TF_BUILD is set
    CODEBUILD_BUILD_ARN=arn   |                      | would
    PULUMI_CI_SYSTEM=Some     |                      | would
    BUILDER_OUTPUT=/out       |                      | would
    HARNESS_BUILD_ID=7        |                      | would
    TF_VAR_spacelift_run_id=7 |                      | would
    Jenkins            |                             | stays
    Jenkins            | /srv/program/talos-backups  | may   | CI job, which the next job may clean
    Jenkins            | /mnt/backups                | stays
    Deployments        | /backups/talos              | would | deleted with the Pulumi Deployments runner
    Deployments        | /nas/talos                  | stays
  `);
  for (const [machine = "", directory = "", verdict = "", reason = ""] of places) {
    const outcome = verdict === "stays" ? verdict : `${verdict} be lost`;
    it(`${outcome}: ${directory || "the default directory"} on ${machine}`, async () => {
      const { warnings, refusal } = await assess(directory === "" ? {} : { directory }, machine);
      if (verdict === "stays") assert.equal(warnings, "");
      else assert.ok(warnings.startsWith(`A backup ${outcome}: ${directory}`), warnings);
      assert.ok(warnings.includes(reason), warnings);
      if (verdict !== "would") assert.equal(refusal, "");
      else assert.match(refusal, /backup\.directory is not persistent storage: \//);
    });
  }

  it("warns in a preview that the run will fail, with a remedy", async () => {
    const { warnings, refusal } = await assess({ directory: "/share/talos" }, "operator");
    assertLike(
      warnings,
      "… would be lost: /share/talos … emptyDir volume (/share) … pulumi up fails … backup.directory … backup.stores.",
    );
    assert.match(refusal, /bucket .*backup\.stores\.\n/);
  });

  for (const [machine, backup, code, inPlan] of [
    ["CI=true", {}, /INPUTS_WRONG/, "blocker"],
    ["operator's pod", {}, /INPUTS_WRONG/, "blocker"],
    ["CI=true", { directory: "/read-only" }, /BACKUP_FOLDER_UNWRITABLE/, "warning"],
  ] as const) {
    it(`lets a job preview, plan with a ${inPlan}, but not run, with ${JSON.stringify(backup)} on ${machine}`, async () => {
      const { warnings, findings, refusal } = await assess(backup, machine);
      assert.notEqual(warnings, "");
      assert.deepEqual(
        findings.map(({ severity }) => severity),
        [inPlan],
      );
      assert.match(refusal, code);
    });
  }

  it("refuses the preview for an unwritable directory outside a job", async () => {
    await assert.rejects(assess({ directory: "/read-only" }, "laptop"), /BACKUP_FOLDER_UNWRITABLE/);
  });

  it("accepts ephemeral locations as long as one store is persistent", async () => {
    const s3 = { kind: "s3", bucket: "backups" };
    const lost = { kind: "folder", directory: "/share/x" };
    const unharmed = await assess({ directory: "/share/x", stores: [s3] }, "operator");
    assert.deepEqual(unharmed, { warnings: "", refusal: "", findings: [] });
    const partly = await assess({ stores: [lost, s3] }, "operator");
    assert.equal(partly.refusal, "");
    assert.match(
      partly.warnings,
      /^A backup would be lost: \/share\/x .* this pod\. Set backup\.dir/,
    );
    const wholly = await assess({ stores: [lost] }, "operator");
    assert.match(wholly.refusal, /backup\.stores is not persistent storage/);
  });
});

const linux = `\
28 1 254:0 / / rw - ext4 /dev/vda rw
30 28 0:51 / /mnt/nas rw - nfs4 nas:/talos rw
31 28 0:52 / /media/me/usb\\040disk rw - ext4 /dev/sdb rw
32 28 0:53 / /backup rw - ext4 /dev/sdc rw
`;

const fstab = `\
# /dev/sdz /srv ext4 defaults 0 2
UUID=1 / ext4 defaults 0 1
UUID=2 none swap sw 0 0
/dev/sdc /backup ext4 nofail 0 2
nas:/old\\040backups /srv/old\\040nas nfs nofail 0 0
`;

const directories = new Set([
  ...["/", "/srv", "/srv/program", "/srv/old nas", "/srv/old nas/talos", "/backup"],
  ...["/mnt", "/mnt/nas", "/mnt/plain", "/mnt/used", "/mnt/gone", "/media", "/media/me"],
  ...["/media/me/usb disk", "/mnt/plain/talos", "/Volumes", "/Volumes/Disk"],
]);

const resolveFile = (path: string) =>
  directories.has(path) ? Promise.resolve({ path }) : Promise.reject(new Error("there is none"));

describe("missingMount", () => {
  const files = memoryFiles();
  files.writeBytes("/etc/fstab", Buffer.from(fstab));
  files.writeBytes("/mnt/used/demo.manifest.json", Buffer.from("{}"));

  const rows = rowsOf(`
    Linux | /srv/program/talos-backups |
    Linux | /srv/program/a/new/one     |
    Linux | /mnt/nas/talos             |
    Linux | /mnt/nas                   |
    Linux | /media/me/usb disk/talos   |
    Linux | /backup/talos              |
    Linux | /mnt/used                  |
    Linux | /mnt/plain/talos           |
    Linux | /mnt/gone                  | nothing is mounted at /mnt/gone
    Linux | /mnt/gone/talos            | nothing is mounted at /mnt/gone
    Linux | /mnt/never/talos           | nothing is mounted at /mnt/never
    Linux | /srv/old nas/talos         | nothing is mounted at /srv/old nas
    Linux | /nonexistent/nas/talos     | the directory /nonexistent does not exist: mount or create it first
    macOS | /Volumes/Disk/talos        |
    macOS | /Volumes/Away/talos        | nothing is mounted at /Volumes/Away
  `);
  for (const [system, directory = "", expected = ""] of rows) {
    it(`${directory}: ${expected || "accepted"}`, async () => {
      const readMounts = () => Promise.resolve(system === "Linux" ? linux : undefined);
      const missing = await missingMount(directory, { files, readMounts, resolveFile });
      assert.equal(missing ?? "", expected);
    });
  }
});

describe("isStoredOnlyLocally", () => {
  // The mounts, the backup directory (the default one has a star), the stores, and the result.
  const rows = rowsOf(`
    laptop | /home/backups*       |                    | yes
    laptop | /data/backups        |                    | yes
    laptop | /srv/remote/backups* |                    | no
    laptop | /data/backups        | /data/a /data/b    | yes
    laptop | /data/backups        | /data/a /srv/remote | no
    laptop | /data/backups        | /data/a module     | no
    none   | /home/backups*       |                    | yes
    none   | /Volumes/nas         |                    | no
    pod    | /data/backups        |                    | no
  `);
  for (const [mounts = "", directory = "", listed = "", expected] of rows) {
    it(`is ${expected ?? ""} for ${directory} with the stores [${listed}] and the mounts of ${mounts}`, async () => {
      const stores = listed
        .split(" ")
        .filter(Boolean)
        .map((each) =>
          each === "module"
            ? ({ kind: "module", module: "./store.js", options: {} } as const)
            : ({ kind: "folder", directory: each } as const),
        );
      const isDefaultLocation = directory.endsWith("*") ? (true as const) : undefined;
      const request = {
        backupDirectory: directory.replace("*", ""),
        backupStorage: { ...buildRequest().backupStorage, stores, isDefaultLocation },
      };
      const isLocal = await isStoredOnlyLocally(request, {
        ...workstation,
        inputContext: () => ({ ...inputContext, environment: mounts === "pod" ? inPod : {} }),
        readMounts: () => Promise.resolve(mounts === "none" ? undefined : laptop),
      });
      assert.equal(isLocal, expected === "yes");
    });
  }
});
