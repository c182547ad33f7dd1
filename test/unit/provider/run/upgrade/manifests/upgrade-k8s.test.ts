import assert from "node:assert/strict";
import type { Message } from "../../../../../../provider/errors/message";
import { render } from "../../../../../../provider/errors/render";
import { eventLines } from "../../../../../../provider/model/progress-event";
import { kubernetesProgressReporter } from "../../../../../../provider/run/upgrade/manifests/upgrade-k8s";

describe("kubernetesProgressReporter", () => {
  it("reports progress lines, but never manifest diffs, which may contain Secrets", () => {
    const statuses: string[] = [];
    const details: string[] = [];
    const status = (line: Message): void => void statuses.push(render(line));
    const detail = (line: string): void => void details.push(line);
    const onLine = kubernetesProgressReporter({
      emit: eventLines(status),
      info: status,
      warn: status,
      detail,
    });
    // The output of pkg/cluster/kubernetes/upgrade.go and talos_managed.go (v1.9 to v1.14).
    [
      "automatically detected the lowest Kubernetes version 1.34.1",
      'updating "kube-apiserver" to version "1.35.1"',
      ' > "10.5.0.2": pre-pulling registry.k8s.io/kube-apiserver:v1.35.1',
      ' > "10.5.0.2": starting update',
      ' > "10.5.0.2": machine configuration patched',
      ' < "10.5.0.2": successfully updated',
      "updating manifests",
      "--- a/v1.Secret/kube-system/bootstrap-token-abc",
      "+  token-secret: c2VjcmV0",
      "   data:",
      "waiting for all manifests to be applied",
    ].forEach(onLine);
    assert.deepEqual(statuses, ["Kubernetes: upgrading manifests"]);
    assert.deepEqual(details, [
      "Kubernetes: automatically detected the lowest Kubernetes version 1.34.1",
      'Kubernetes: updating "kube-apiserver" to version "1.35.1"',
      'Kubernetes: > "10.5.0.2": pre-pulling registry.k8s.io/kube-apiserver:v1.35.1',
      'Kubernetes: < "10.5.0.2": successfully updated',
      "Kubernetes: updating manifests",
      "Kubernetes: waiting for all manifests to be applied",
    ]);
  });
});
