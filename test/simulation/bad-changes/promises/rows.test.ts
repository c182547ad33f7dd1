import assert from "node:assert/strict";
import { sample } from "../../../support/sample";
import { minuteMs } from "../applications";
import type { Job } from "./open-row";
import { drawRow, type Row, writeRow } from "./row";
import { runRow } from "./run-row";
import { isBroken, type Verdict } from "./verdicts";

/** What the first job must do beyond the promises. */
type Expectation = (job: Job) => void;

const rollsBack: Expectation = ({ code, text }) => assert.equal(code, "ROLLED_BACK", text);
const fails: Expectation = ({ hasSucceeded }) => assert.ok(!hasSucceeded);
const revertsNothing: Expectation = ({ installed, changed }) =>
  assert.equal(changed.length, installed.length);

const givesUpAfterThreeCommands: Expectation = ({ failedCommands }) =>
  assert.deepEqual(failedCommands, Array<string>(3).fill("upgradeKubernetes"));

function installs(component: string, nodes: number): Expectation {
  return ({ installed }) =>
    assert.equal(installed.filter(({ name }) => name === component).length, nodes);
}

/** After its revert, a component that has failed must keep running for this long. */
const watchMinutes = 2;

function endsWithin(minutes: number): Expectation {
  return ({ tookMs }) =>
    assert.ok(tookMs < minutes * minuteMs, `It took ${tookMs / minuteMs} min.`);
}

function promptRow(seed: number): Row {
  return drawRow(seed, ["prompt"]);
}

function unhindered(seed: number): Row {
  return { ...promptRow(seed), hasKubeProxy: true, obstacle: "none" };
}

const beforeKubelets = installs("kubelet", 0);
const manual = { rollbackOnFailure: false };
const remedyOfMinor = { ...manual, step: "minor", next: "printed remedy" } as const;
const crashingApiServer = {
  culprit: "kube-apiserver",
  symptom: "crashes later",
  seconds: 30,
  shape: "1+0",
} as const;
const failingCheck = { symptom: "fails a health check", healthChecks: true } as const;

const rows: Readonly<Record<string, readonly [Partial<Row>, ...Expectation[]]>> = {
  "a kube-proxy that never starts is undone by a reverted commit": [
    { culprit: "kube-proxy", ...manual, next: "reverted commit" },
    fails,
    beforeKubelets,
  ],
  "a kube-proxy that never starts is replaced by a fixed release": [
    { culprit: "kube-proxy", ...manual, next: "fixed release" },
    fails,
  ],
  "a kube-proxy that fails a health check is rolled back": [
    { culprit: "kube-proxy", ...failingCheck },
    rollsBack,
  ],
  "a kube-proxy that cannot sync is rolled back before the first drain": [
    { culprit: "kube-proxy", symptom: "breaks the network", otherStep: "patch" },
    rollsBack,
    beforeKubelets,
    installs("Talos", 0),
  ],
  "a CoreDNS that never starts does not block the Talos that fixes it": [
    { culprit: "CoreDNS", ...manual, next: "fixed release" },
    fails,
    beforeKubelets,
  ],
  "a CoreDNS that never starts is undone by a reverted commit": [
    { culprit: "CoreDNS", ...manual, next: "reverted commit" },
    fails,
  ],
  "a user's add-on that never starts is not blamed on the kubelets": [
    { culprit: "bootstrap manifest", shape: "1+2", next: "printed remedy" },
    fails,
    beforeKubelets,
    revertsNothing,
  ],
  "a Flannel that never starts is rolled back": [{ culprit: "CNI" }, rollsBack, beforeKubelets],
  "a Flannel that crashes after seconds is rolled back, also in a minor": [
    { culprit: "CNI", symptom: "crashes later", step: "minor" },
    rollsBack,
    beforeKubelets,
  ],
  "a Flannel that forwards nothing is rolled back": [
    { culprit: "CNI", symptom: "breaks the network" },
    rollsBack,
    beforeKubelets,
  ],
  "a crashing controller manager is undone by the printed remedy": [
    {
      culprit: "kube-controller-manager",
      symptom: "crashes later",
      seconds: 30,
      ...manual,
      next: "printed remedy",
    },
    fails,
  ],
  "a scheduler that never starts is undone by a reverted commit": [
    { culprit: "kube-scheduler", shape: "1+2", ...manual, next: "reverted commit" },
    fails,
  ],
  "an API server that fails a health check reaches one node": [
    { culprit: "kube-apiserver", ...failingCheck, ...manual },
    fails,
    installs("kube-apiserver", 1),
  ],
  "an old kubelet does not clear the API servers under which an operator crashes": [
    {
      culprit: "kube-apiserver",
      symptom: "crashes a workload",
      seconds: 30,
      step: "minor",
      shape: "3+3",
      workload: "one replica",
      settings: "template",
    },
    fails,
  ],
  "a control plane under which an application crashes late stops the run": [
    { culprit: "kube-apiserver", symptom: "crashes a workload", seconds: 60, settings: "template" },
    fails,
  ],
  "a kubelet under which a DaemonSet crashes is reverted without waiting for a timeout": [
    { culprit: "kubelet", symptom: "crashes a workload", shape: "1+0", workload: "DaemonSet" },
    rollsBack,
    endsWithin(10),
  ],
  "a crash loop that begins after a window has closed fails the next job": [promptRow(7023)],
  "a crash from before a rollback does not count against it": [promptRow(115), fails],
  "API servers that all crash during a pause are restored by the printed remedy": [
    { ...promptRow(195), next: "printed remedy" },
    fails,
  ],
  "a sibling's uptime does not vouch for a pod that crashes every minute under a new kubelet": [
    { culprit: "kubelet", symptom: "crashes a workload", seconds: 60, settings: "template" },
    rollsBack,
  ],
  "a kubelet that fails a health check is rolled back": [
    { culprit: "kubelet", ...failingCheck, next: "fixed release" },
    rollsBack,
    installs("kubelet", 1),
  ],
  "a kubelet under which pods fail is replaced by a fixed release": [
    {
      culprit: "kubelet",
      symptom: "fails a workload's probe",
      workload: "DaemonSet",
      ...manual,
      next: "fixed release",
    },
    fails,
    installs("kubelet", 1),
  ],
  "a drained kubelet that breaks the network is found once it has pods again": [
    unhindered(668),
    installs("kubelet", 1),
  ],
  "the preview of a fixed release names the kube-proxy that it restores first": [unhindered(655)],
  "a worker's kubelet that never starts is undone by a reverted commit": [unhindered(771), fails],
  "a control-plane node's kubelet that never starts is undone too": [unhindered(794), fails],
  "a component that keeps exiting under a new kubelet minor is no success": [
    unhindered(757),
    fails,
  ],
  "a template that its owner replaces during a rollback holds no version": [unhindered(900)],
  "a rollback is not verified by pods that are between two crashes": [unhindered(686)],
  "a controller manager of a new minor is reverted by the printed remedy": [
    {
      ...remedyOfMinor,
      culprit: "kube-controller-manager",
      symptom: "crashes later",
      seconds: 60,
      shape: "1+2",
    },
    fails,
  ],
  "a scheduler of a new minor stays reverted after the printed remedy": [
    { ...remedyOfMinor, culprit: "kube-scheduler", symptom: "never starts", shape: "3+0" },
    fails,
  ],
  "a minor's CNI that fails after a reboot is undone once going back to Talos has not helped": [
    {
      ...remedyOfMinor,
      culprit: "CNI",
      symptom: "shows after a reboot",
      otherStep: "patch",
      workload: "DaemonSet",
    },
    fails,
  ],
  "a controller manager under which a workload fails is reverted by a printed remedy": [
    {
      ...remedyOfMinor,
      culprit: "kube-controller-manager",
      symptom: "fails a workload's probe",
      shape: "1+0",
    },
    fails,
  ],
  "a scheduler stays held although every kubelet has its version": [promptRow(74)],
  "the only API server is restored by the printed remedy": [
    { culprit: "kube-apiserver", shape: "1+0", ...manual, next: "printed remedy" },
    fails,
  ],
  "the only API server is rolled back if it crashes later": [
    { ...crashingApiServer, next: "reverted commit" },
    rollsBack,
    endsWithin(15),
  ],
  "the only API server gets a remedy that works between its crashes": [
    { ...crashingApiServer, ...manual, next: "printed remedy" },
    fails,
    endsWithin(15),
  ],
  "the only API server of a new minor gets a fixed release from the printed remedy": [
    { ...crashingApiServer, ...manual, step: "minor", next: "printed remedy" },
    fails,
  ],
  "a closing window does not cancel the rollback of CoreDNS": [
    {
      culprit: "CoreDNS",
      symptom: "fails a workload's probe",
      obstacle: "closing window",
      obstacleMinutes: 4,
      next: "reverted commit",
    },
    rollsBack,
  ],
  "a closing window does not cancel the rollback after a health check": [
    {
      ...failingCheck,
      settings: "template",
      obstacle: "closing window",
      obstacleMinutes: 12,
      next: "reverted commit",
    },
    rollsBack,
  ],
  "a closing window does not hide a pod that first crashes during the wait for recovery": [
    {
      culprit: "kube-apiserver",
      symptom: "crashes a workload",
      seconds: 60,
      step: "minor",
      shape: "1+0",
      workload: "three replicas with a PDB",
      obstacle: "closing window",
      obstacleMinutes: 3,
      next: "hourly job",
    },
    fails,
  ],
  "a node that reboots past runSeconds is still verified": [
    { ...failingCheck, obstacle: "runSeconds", next: "reverted commit" },
    rollsBack,
  ],
  "a pause lets the run verify its last change, but not revert it": [
    { ...failingCheck, obstacle: "pause", next: "reverted commit" },
    ({ code }) => assert.equal(code, "HEALTH_CHECK_CLOSED"),
    revertsNothing,
  ],
  "a failing upgrade-k8s is no success after the trial of kube-proxy": [
    { culprit: "CoreDNS", shape: "1+2", obstacle: "failing upgrade-k8s", obstacleMinutes: 1 },
    fails,
    beforeKubelets,
  ],
  "a failing upgrade-k8s is no success without kube-proxy": [
    {
      culprit: "CoreDNS",
      hasKubeProxy: false,
      obstacle: "failing upgrade-k8s",
      obstacleMinutes: 1,
    },
    fails,
    givesUpAfterThreeCommands,
    beforeKubelets,
  ],
  "the first API server of a minor is rolled back if it crashes after 30 s": [
    { ...crashingApiServer, shape: "3+0", step: "minor", settings: "template" },
    rollsBack,
    installs("kube-apiserver", 1),
    endsWithin(6 + watchMinutes),
  ],
  "a single node's kubelet that fails after a boot gets two minutes": [
    { shape: "1+0" },
    rollsBack,
    // After the rollback, the kubelet is watched for as long again.
    endsWithin(10),
  ],
  "a single node's kubelet that exits later gets two minutes": [
    { culprit: "kubelet", symptom: "crashes later", seconds: 30, shape: "1+0" },
    rollsBack,
    endsWithin(7 + watchMinutes),
  ],
  "a scheduler that never starts gets two minutes": [
    { culprit: "kube-scheduler" },
    rollsBack,
    endsWithin(4.5 + watchMinutes),
  ],
  "a repair stops at the first kubelet that cuts the network": [
    { culprit: "kubelet", symptom: "breaks the network", shape: "3+3", repair: "schedulers" },
    fails,
    installs("kubelet", 1),
    revertsNothing,
  ],
  "a repair stops at the first kubelet that crashes a working DaemonSet": [
    {
      culprit: "kubelet",
      symptom: "crashes a workload",
      workload: "DaemonSet",
      repair: "an application",
    },
    fails,
    installs("kubelet", 1),
  ],
  "a repair tries a working kube-proxy's successor on one node, and a fixed release follows": [
    { culprit: "kube-proxy", repair: "schedulers", next: "fixed release" },
    fails,
    beforeKubelets,
  ],
  "a repair stops at the first API server under which a working application crashes": [
    { culprit: "kube-apiserver", symptom: "crashes a workload", repair: "an application" },
    fails,
    beforeKubelets,
  ],
  "a repair stops at the first kube-proxy under which a working application fails": [
    { culprit: "kube-proxy", symptom: "crashes a workload", repair: "new pods" },
    fails,
    beforeKubelets,
  ],
  "a repair stops at a Flannel that forwards nothing": [
    { culprit: "CNI", symptom: "breaks the network", repair: "an application" },
    fails,
    beforeKubelets,
  ],
  "the retry of a repair does not excuse the API server that it has broken": [
    { ...crashingApiServer, seconds: 60, shape: "3+0", step: "minor", repair: "nothing" },
    fails,
    installs("kube-apiserver", 1),
  ],
  "a window that closes in a repair does not skip its checks": [
    {
      culprit: "kubelet",
      ...failingCheck,
      obstacle: "closing window",
      obstacleMinutes: 4,
      repair: "schedulers",
    },
    fails,
  ],
  "a Talos that loses the name servers is rolled back": [
    { symptom: "loses the name servers", shape: "1+0", next: "reverted commit" },
    rollsBack,
  ],
  "a Talos that closes the API server's port reaches one node": [
    { symptom: "closes the API server's port", next: "reverted commit" },
    rollsBack,
    installs("Talos", 1),
  ],
  "a Talos 1.15 that breaks the network goes back to 1.14": [
    { talosMinor: "1.14", step: "minor", symptom: "breaks the network", next: "reverted commit" },
    rollsBack,
    installs("Talos", 1),
  ],
  "a patch of Talos 1.15 that never starts gives way to a fixed one": [
    { talosMinor: "1.15", next: "fixed release" },
    rollsBack,
    installs("Talos", 1),
  ],
  "a kubelet that never starts is rolled back in the documents of Talos 1.15": [
    { talosMinor: "1.15", culprit: "kubelet", next: "fixed release" },
    rollsBack,
  ],
  "a scheduler that crashes is rolled back in the documents of Talos 1.14": [
    { talosMinor: "1.14", culprit: "kube-scheduler", symptom: "crashes later" },
    rollsBack,
  ],
  "the user's own broken rollout reverts nothing": [
    { culprit: "coincidence with Kubernetes", onsetSeconds: 150, outageMinutes: 15, shape: "3+3" },
    revertsNothing,
  ],
  "an outage that outlasts the revert does not hold the patch": [
    {
      culprit: "coincidence with Kubernetes",
      symptom: "fails a workload's probe",
      onsetSeconds: 150,
      shape: "3+3",
      workload: "one replica",
    },
  ],
};

/** The promises that these seeds still break. */
const knownFailures: Readonly<Record<number, readonly Verdict["promise"][]>> = {
  // A CoreDNS fails after the run. The Talos that ships its fix is installed, but only a Kubernetes hop applies manifests.
  9_600_047: ["way out"],
  9_600_253: ["way out", "true culprit"],
  // The same with a CNI. What it has broken was failing before the upgrade of Talos, which succeeds with a warning.
  9_610_180: ["way out", "true success"],
  9_620_143: ["way out", "true success"],
  // A CoreDNS loses DNS after the run. The way back of Kubernetes keeps it, and names the path as not checked.
  9_620_204: ["way out", "true success"],
  // A fault shows once the control plane runs a Talos minor whose etcd cannot go back.
  9_600_058: ["rolled back"],
  9_600_160: ["rolled back"],
  9_600_217: ["rolled back"],
  9_620_136: ["rolled back"],
  // A user's manifest first fails in the Talos hop, and the corrected manifest counts as no repair.
  9_600_074: ["way out"],
  // A user's manifest reboots every member every 90 s, so no job passes its health check.
  9_600_086: ["way out"],
  // The same every eight minutes. The run that would apply the corrected manifest first waits for the nodes to stay up.
  9_630_050: ["way out"],
  // A user's workload and a single machine undo no Kubernetes hop that a Talos hop has followed.
  9_660_111: ["rolled back"],
  9_660_208: ["rolled back"],
  9_750_229: ["rolled back"],
  // Talos cuts the network and cannot go back on the control plane. Once the workers are back, Kubernetes is suspected.
  9_680_136: ["true culprit"],
  // A scheduler cuts a node off from Services, which is blamed on Talos. After the way back, no remedy names the scheduler.
  9_710_019: ["way out"],
  // A health check begins to fail in the second in which the next turn begins.
  9_730_078: ["contained"],
  // A configuration fails after the run. The next job has nothing to change, and only warns.
  9_640_165: ["way out", "true success"],
  // kube-proxy fails on one node, which is not its canary. Kubernetes finishes the rollout before the paths are tested.
  9_630_104: ["contained"],
  // A component of a new minor loses Services or DNS. The control plane goes back only if one of its components fails.
  9_600_095: ["rolled back"],
  9_600_223: ["rolled back"],
  9_600_273: ["rolled back"],
  9_610_156: ["rolled back"],
  // A configuration that an earlier hop has activated gets no remedy, because the record has only the last hop.
  9_600_130: ["way out"],
  // Two members fail late. The first rollback cannot be verified while the other is down.
  9_600_165: ["rolled back"],
  // A CoreDNS reboots nodes after the run, and still does after an upgrade to the Talos that ships its fix.
  9_700_001: ["way out"],
  // A CoreDNS that fails only on workers gets the kubelet held, which then blocks the Talos that ships its fix.
  9_700_006: ["rolled back", "way out"],
  // A scheduler breaks the network after the run, and the preview refuses its fix with `pod-network-unchecked`.
  9_700_007: ["way out"],
  // Two rollbacks in a row find a member down. The third job finishes the rollback instead of installing the fix.
  9_730_188: ["way out"],
  // A CNI fails 15 minutes after each start, so the restart in a kubelet's test looks like a cure.
  9_770_145: ["rolled back", "way out"],
};

/** Seeds with late or partial faults, and what each has once got wrong. */
const writtenSeeds: Readonly<Record<number, string>> = {
  8: "a CNI that reboots nodes is rolled back",
  9_600_020: "Kubernetes stays a suspect after the Talos patch that precedes a minor",
  9_600_023: "a commit is reverted after a success, with the printed consent",
  9_600_040: "a kube-proxy that also crashes under old kubelets is not blamed on the new one",
  9_600_089: "one request undoes both changes if a kubelet exits late on a node with both",
  9_600_098: "the way back from a CoreDNS that reboots nodes restores it",
  9_600_110: "a reverted commit also reverts a kubelet under which pods lose Services",
  9_600_122: "a pod that fails under the first kubelet during the Talos hop causes a rollback",
  9_600_130: "a node that reboots by itself before its verification holds up the next one",
  9_600_144: "a member that reboots during another one's installation keeps that from booting",
  9_600_159: "a scheduler that begins to crash in the Talos hop is no success",
  9_600_160: "a rollback is not verified while a node that could not go back still fails",
  9_600_169: "an API server must outlive its first exit, also under a new kubelet minor",
  9_600_207: "a pause does not hide that a node without a new kubelet keeps rebooting",
  9_600_240: "a suspect CNI gets a remedy although Talos cannot go back",
  9_600_246: "a user's manifest is the last thing that the printed remedies undo",
  9_600_273: "a way back of Talos is no success while the new Kubernetes cuts the network",
  9_610_026: "a CoreDNS that outlasts the way back of both versions gets a remedy",
  9_610_070: "a worker does not boot its installation after the only member has rebooted by itself",
  9_610_091: "a pod must outlive its own exit, although a sibling has worked for longer",
  9_610_097: "a lost connection during an installation repeats the checks before the reboot",
  9_610_142: "a CNI that no check has suspected gets a remedy if it outlasts the way back",
  9_610_143: "the paths of all nodes are tested after the first scheduler",
  9_610_156: "a stop tests the paths of every node",
  9_610_178: "unchanged nodes do not delay the test of a new kubelet's paths",
  9_620_051: "add-ons that the operator has undone as printed are not applied again",
  9_620_085: "a health check that has failed since a success does not block the fixed release",
  9_620_136: "a kubelet that also exits in its previous version is not blamed in place of Talos",
  9_630_050: "a job does not finish an upgrade between two reboots that its manifests cause",
  9_630_065: "an error reports the patches of a node that has become unreachable",
  9_640_024: "the first kubelet is rolled back if it begins to exit during the Talos hop",
  9_640_058: "a way back of Talos is no success while an add-on of the failed upgrade fails",
  9_640_233: "an upgrade is no success if its add-on has begun to fail between two jobs",
  9_640_252: "a node that a manifest reboots before its turn in the Talos hop stops the upgrade",
  9_640_286: "an upgrade is no success between two exits of its scheduler",
  9_650_053: "a kube-proxy that begins to crash on waiting nodes in the Talos hop is rolled back",
  9_650_230: "a way back is no success while the workload that had failed still fails",
  9_650_244: "no worker starts its turn while the new kubelet of another one does not run",
  9_650_263: "a failed patch of the control plane advises no reboot of an unnamed node",
  9_650_293: "the overrides of a way back cover every worker that a failing workload can move to",
  9_660_111: "an upgrade is no success while a workload fails that only Talos is cleared of",
  9_660_188: "a node whose kubelet was never patched is watched for reboots between two jobs",
  9_660_208: "a way back of Talos is no success while the new Kubernetes keeps rebooting nodes",
  9_660_287:
    "a way back of Kubernetes is no success while a workload still fails under its add-ons",
  9_680_089: "an upgrade is no success if a pod on a waiting node has failed between two jobs",
  9_680_136: "a way back by overrides is no success while other nodes stay cut off",
  9_690_015: "an upgrade is no success if pods have lost their readiness before their nodes' turns",
  9_690_130: "a node that has rebooted must outlast the time since the change of Kubernetes",
  9_690_275: "a node that kept rebooting must stay up after a way back that keeps Kubernetes",
  9_710_019: "a way back also tests the paths of a node that keeps the failed version",
  9_710_044: "a pause does not hide the first exit of a pod that keeps crashing",
  9_710_046: "an upgrade is no success while its scheduler exits every 15 minutes",
  9_720_111: "no worker starts its turn while the pods of another one do not recover",
  9_720_237: "a kubelet's rollback is not verified if a restarted pod fails again during its watch",
  9_730_187: "the remedy for an add-on that fails after the Talos hop undoes that add-on",
  9_730_188: "a rollback is not finished while a member that keeps its component is down",
  9_740_054: "a pause does not hide a scheduler that has exited twice",
  9_740_135: "a job that only verifies an upgrade still watches the node that kept rebooting",
  9_750_138:
    "a pod that has run for ten minutes under the fixed release no longer counts as failing",
  9_750_142: "a pod that has lost its readiness between two jobs stops the next node",
  9_750_227: "a job that starts between two exits of the first API server changes no other",
  9_750_229: "an upgrade is no success if a pod has lost its readiness just before the last turn",
  9_750_249: "a kubelet's rollback is not verified while pods crash on the other reverted nodes",
  9_760_011: "a CNI that also fails on unchanged nodes is blamed in place of the kubelet",
  9_760_242: "a pause in the Talos hop does not hide a workload that fails on waiting nodes",
  9_770_142: "a member that has booted its new Talos between jobs reboots again in the next job",
  9_770_145: "a kubelet's rollback is not verified while the tested workload crashes elsewhere",
  9_770_169: "a pause in the Talos hop does not hide that a waiting node has lost DNS",
};

function seedsFrom(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}

describe("the table of promises", () => {
  for (const [title, [given, ...expectations]] of Object.entries(rows))
    it(title, async () => {
      const { jobs, verdicts } = await runRow(writeRow(given));
      // No exception applies to a written row, apart from those of only-stops.ts.
      const breaches = verdicts.filter((each) =>
        ["rolled back", "contained"].includes(each.promise)
          ? isBroken(each)
          : each.breach !== undefined,
      );
      assert.deepEqual(breaches, []);
      for (const expect of expectations) expect(jobs[0] ?? assert.fail());
    });

  for (const seed of sample(4, seedsFrom(1, 100)))
    it(`npm run simulate -- --promise-seed ${seed} --with prompt`, async () => {
      const { verdicts } = await runRow(promptRow(seed));
      assert.deepEqual(verdicts.filter(isBroken), []);
    });

  const withNewerTalos = seedsFrom(9_700_001, 13);
  for (const seed of sample(3, withNewerTalos))
    it(`npm run simulate -- --promise-seed ${seed} --with newer-talos`, async () => {
      const { verdicts } = await runRow(drawRow(seed, ["newer-talos"]));
      const broken = verdicts.filter(isBroken).map(({ promise }) => promise);
      assert.deepEqual(broken, knownFailures[seed] ?? []);
    });

  const written = Object.keys(writtenSeeds).map(Number);
  const failing = Object.keys(knownFailures)
    .map(Number)
    .filter((seed) => !withNewerTalos.includes(seed));
  for (const seed of new Set([...sample(6, [...seedsFrom(9_600_001, 15), ...failing]), ...written]))
    it(`npm run simulate -- --promise-seed ${seed} # ${writtenSeeds[seed] ?? "drawn"}`, async () => {
      const { verdicts } = await runRow(drawRow(seed));
      const broken = verdicts.filter(isBroken).map(({ promise }) => promise);
      assert.deepEqual(broken, knownFailures[seed] ?? []);
    });
});
