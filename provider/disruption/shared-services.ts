import type { FindingObject } from "../model/plan";
import type { PodFacts } from "../workloads/pod";
import { workloadOf } from "../workloads/workload";
import { type FailClosedWebhook, servesWebhook } from "./webhooks";

const dnsServers =
  /^(?:rke2-)?(?:coredns|kube-dns|blocky|pi-?hole|adguard-?(?:home)?|unbound|technitium|powerdns|dnsmasq)$/;
const ingressControllers =
  /^(?:rke2-)?(?:ingress-nginx|nginx-ingress|traefik|haproxy-ingress|kubernetes-ingress|envoy|kong|istio-ingressgateway|cloudflared)$/;
const nameLabels = ["app.kubernetes.io/name", "app", "k8s-app"];

/** What other workloads lose while the pod is down. It only orders a list, so a guess from the pod's names will do. */
export function providedBy(
  pod: PodFacts,
  webhooks: readonly FailClosedWebhook[] = [],
): Pick<FindingObject, "provides"> {
  const names = [workloadOf(pod).name, ...nameLabels.flatMap((key) => pod.labels[key] ?? [])];
  if (names.some((name) => dnsServers.test(name))) return { provides: "DNS" };
  const isGateway = "gateway.networking.k8s.io/gateway-name" in pod.labels;
  if (isGateway || names.some((name) => ingressControllers.test(name)))
    return { provides: "ingress" };
  const isWebhook =
    webhooks.some((webhook) => servesWebhook(pod, webhook)) ||
    names.some((name) => /(?:^|-)webhook$/.test(name));
  return isWebhook ? { provides: "webhook" } : {};
}
