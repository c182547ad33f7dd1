import { allowCommand, configSetCommand } from "../../errors/commands";
import { msg } from "../../errors/message";
import { type Fields, fieldsOf, listOf, textIn } from "../../model/fields";
import type { Finding } from "../../model/plan";
import { listed } from "../../model/text";
import { type Facts, kubernetesMoves } from "../facts";
import { describeObject, isBuiltIn, keepObjectAdvice } from "../manifest-downgrades";
import { imageFindings } from "../manifest-images";
import { manifestSyncs } from "../manifest-sync";
import { versionChanges } from "../version-changes";
import { describeWorkloadChange, describeSettingChanges } from "../workload-changes";
import { allowEntries } from "../../model/allow";
import { begunRollouts, describeRollout, isKubeProxy } from "../../model/changes/kubernetes-change";
import { describeWorkload } from "../../workloads/workload";
import type { WorkloadRollout } from "../../model/unresolved";

/** Every Kubernetes hop applies all bootstrap manifests, so even a patch can install or upgrade add-ons. */
export function changedWorkloads(facts: Facts): readonly Finding[] {
  return (facts.workloadChanges ?? []).map((change) => {
    const isRoutine = change.live !== undefined && isBuiltIn(change.manifest);
    return {
      code: "manifest-changes-workload",
      severity: isRoutine ? "note" : "warning",
      message: describeWorkloadChange(change),
      remedy: isRoutine
        ? "No action is needed: the running Talos ships this version."
        : msg`If you do not intend this, prevent it as follows. ${keepObjectAdvice(facts, change.manifest)}`,
    };
  });
}

/** If Talos goes first, its manifests are not known yet, and the run logs their changes. */
export function changedSettings(facts: Facts): readonly Finding[] {
  const isKnown =
    manifestSyncs(facts)[0]?.laterTalos === undefined && facts.heldManifests === undefined;
  const message = isKnown ? describeSettingChanges(facts.manifests ?? []) : undefined;
  if (message === undefined) return [];
  const remedy = "No action is needed: Talos or the machine configuration ships these settings.";
  return [{ code: "manifest-changes-workload", severity: "note", message, remedy }];
}

export function skippedManifests({ heldManifests, request }: Facts): readonly Finding[] {
  if (heldManifests === undefined) return [];
  const { templates, restored, acceptedAs } = heldManifests;
  const reverts = restored.map((each) => ` The run restores ${describeRevert(each)}.`);
  const accept = allowCommand(allowEntries(request), `retry-fallback:${acceptedAs}`);
  return [
    {
      code: "manifests-held",
      severity: "warning",
      message: `The bootstrap manifests will not be applied, except for the image of kube-proxy, because an upgrade has failed with their version of ${listed(templates.map(describeWorkload))}.${reverts.join("")}`,
      remedy: msg`They are applied again once they have another version of it. To try this one again: ${accept}.`,
    },
  ];
}

/** An add-on of the failed update becomes a suspect only if the repair of Talos, which goes first, does not help. */
export function possibleReverts({ plan, damage, unresolved }: Facts): readonly Finding[] {
  const isTalosFirst = plan.hops[0]?.kind === "talos" && kubernetesMoves(plan).length > 0;
  if (damage === undefined || !isTalosFirst) return [];
  return begunRollouts(unresolved?.hopAtStart?.kubernetes)
    .filter((each) => each.isOfTalos && each.before !== undefined && !isKubeProxy(each))
    .map((rollout) => ({
      code: "manifest-changes-workload",
      severity: "note",
      message: `If workloads still fail after the Talos hop, the run restores ${describeRevert(rollout)}.`,
      remedy: "No action is needed.",
    }));
}

/** A repair does not leave a suspected kube-proxy running while it changes the control plane. */
export function kubeProxyRevert({ plan, damage, unresolved }: Facts): readonly Finding[] {
  const failed = unresolved?.hopAtStart?.kubernetes;
  const [move] = kubernetesMoves(plan);
  if (damage === undefined || move === undefined || [failed?.from, failed?.to].includes(move.to))
    return [];
  return begunRollouts(failed)
    .filter((each) => isKubeProxy(each) && each.isOfTalos && each.isSuspect && each.before)
    .map((rollout) => ({
      code: "manifest-changes-workload",
      severity: "note",
      message: `Before it upgrades Kubernetes, the run restores ${describeRevert(rollout)}.`,
      remedy: "No action is needed.",
    }));
}

function describeRevert(rollout: WorkloadRollout): string {
  return describeRollout({ ...rollout, before: rollout.after, after: rollout.before });
}

export function unusableImages({ manifestImages = [], snapshot }: Facts): readonly Finding[] {
  return manifestImages.flatMap((image) => imageFindings(image, snapshot.nodes));
}

/** Only a running Talos can be queried for its manifests. */
export function unknownManifests(facts: Facts): readonly Finding[] {
  const hops = manifestSyncs(facts).flatMap(({ move, laterTalos }) =>
    laterTalos === undefined ? [] : `Kubernetes ${move.to} on Talos ${laterTalos}`,
  );
  if (hops.length === 0) return [];
  return [
    {
      code: "manifest-changes-unknown",
      severity: "note",
      message: `What the bootstrap manifests change, such as CoreDNS, is not known until Talos is upgraded: ${hops.join(", ")}.`,
      remedy: msg`The run checks and logs the changes before each hop. To review them first, upgrade Talos alone and Kubernetes afterwards: ${configSetCommand("upgradeType", "os")}.`,
    },
  ];
}

/** CRDs that go back without saying so in a label or an annotation. The others are downgrades like any. */
export function reducedDefinitions(facts: Facts): readonly Finding[] {
  return (facts.manifests ?? []).flatMap(({ manifest, live }) => {
    if (manifest.kind !== "CustomResourceDefinition" || live === undefined) return [];
    if (versionChanges(manifest.object, live).length > 0) return [];
    const lost = missingProperties(schemaOf(live), schemaOf(manifest.object), "");
    if (lost.length === 0) return [];
    return {
      code: "manifest-version-changed",
      severity: "warning",
      message: `upgrade-k8s may downgrade ${describeObject(manifest)}, whose manifest lacks ${listed(lost)}.`,
      remedy: keepObjectAdvice(facts, manifest),
    };
  });
}

/** One schema whose properties are the API versions. */
function schemaOf({ spec }: Fields): Fields {
  const versions = listOf(fieldsOf(spec)["versions"]).map(
    ({ name, schema }) => [textIn(name) ?? "", fieldsOf(schema)["openAPIV3Schema"]] as const,
  );
  return { properties: Object.fromEntries(versions) };
}

function missingProperties(live: unknown, shipped: unknown, prefix: string): readonly string[] {
  const kept = propertiesOf(shipped);
  return Object.entries(propertiesOf(live)).flatMap(([name, inner]) =>
    name in kept ? missingProperties(inner, kept[name], `${prefix}${name}.`) : `${prefix}${name}`,
  );
}

function propertiesOf(schema: unknown): Fields {
  const { properties, items } = fieldsOf(schema);
  return items === undefined ? fieldsOf(properties) : propertiesOf(items);
}
