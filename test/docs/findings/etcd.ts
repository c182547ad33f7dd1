import { memberId, withEtcdView } from "../../support/snapshot-builder";
import { configured, controlPlaneNode, planOf, preflight, type Samples, snapshot } from "./sample";

const members = snapshot.etcd[0]?.members ?? [];

function withView(view: Parameters<typeof withEtcdView>[2]) {
  return preflight({ snapshot: withEtcdView(snapshot, controlPlaneNode, view) });
}

function withExtraMember(name: string, address: string) {
  const member = { id: memberId(3), name, isLearner: false, peerUrls: [`https://${address}:2380`] };
  const etcd = snapshot.etcd.map((view) => ({ ...view, members: [...members, member] }));
  return preflight({ snapshot: { ...snapshot, etcd } });
}

function withPinnedImage(version: string) {
  const etcdImage = `registry.k8s.io/etcd:v${version}`;
  return preflight({ snapshot: configured(controlPlaneNode, { etcdImage }) });
}

export const etcdSamples: Samples = {
  "etcd-alarm": () => withView({ alarms: [`NOSPACE ${memberId(0)}`] }),
  "etcd-image-pinned": () => withPinnedImage("3.6.8"),
  "etcd-image-too-far": () => withPinnedImage("3.7.1"),
  "etcd-image-unknown": () => preflight({ plan: planOf({ talos: "1.13.99" }) }),
  "etcd-learner": () => withView({ isLearner: true }),
  "etcd-member-lists-differ": () => withView({ members: members.slice(0, 2) }),
  "etcd-member-missing": () =>
    preflight({ snapshot: { ...snapshot, etcd: snapshot.etcd.slice(0, 2) } }),
  "etcd-member-not-started": () => withExtraMember("", "10.5.1.2"),
  "etcd-member-without-node": () => withExtraMember("old-control-plane", "10.5.0.9"),
};
