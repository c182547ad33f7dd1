import { holdFindings } from "../../../provider/plan/held-nodes";
import { outageFindings } from "../../../provider/plan/outage";
import { overrideFindings } from "../../../provider/plan/overrides";
import { stagingFindings } from "../../../provider/plan/reboots";
import type { Fields } from "../../../provider/model/fields";
import { now } from "../../support/preflight-cluster";
import { fixedMatrix } from "../../support/releases";
import { buildSnapshot } from "../../support/snapshot-builder";
import {
  controlPlaneNode,
  plan,
  preflight,
  request,
  requestWith,
  type Samples,
  snapshot,
  withWorker,
  worker,
} from "./sample";

const absent = { name: "demo-worker-3", address: "10.5.1.4" };

function overrides(settings: Fields) {
  return overrideFindings(snapshot, requestWith(settings), fixedMatrix);
}

export const nodeSamples: Samples = {
  "clock-skew": () => {
    const renewals = [{ node: worker, renewedAt: now + 90_000 }];
    return preflight({ leases: { requestedAt: now, respondedAt: now, renewals } });
  },
  "configuration-rejected": () =>
    preflight({ rejected: [{ nodes: [worker], reason: "unknown keys found during decoding" }] }),
  "configuration-staged": () => {
    const staged = { digest: "", fields: ["machine.sysctls"], images: {}, settings: [] };
    return preflight({ snapshot: withWorker({ staged }) });
  },
  "cordoned-by-human": () => preflight({ snapshot: withWorker({ unschedulable: true }) }),
  "node-ahead": () => preflight({ snapshot: withWorker({ talosVersion: "1.13.4" }) }),
  "node-booting": () => {
    const pendingServices = [
      {
        id: "ext-nut-client",
        state: "Waiting",
        lastEvent: "Waiting for extension service config",
        lastEventAt: now,
      },
    ];
    return preflight({ snapshot: withWorker({ stage: "booting", pendingServices }) });
  },
  "node-down": () =>
    outageFindings(
      { kind: "plan", plan },
      { unreadable: [{ ...absent, role: "worker", reason: "no route to host" }] },
    ),
  "node-pressure": () => preflight({ snapshot: withWorker({ pressure: ["DiskPressure"] }) }),
  "node-selector-unmatched": () => overrides({ nodeSelector: "pool=batch" }),
  "nodes-held": () => holdFindings(withWorker({ lock: "disk is being replaced" }), request),
  "override-applies": () => overrides({ overrides: [{ nodes: [worker], talosVersion: "1.13.4" }] }),
  "override-mixes-etcd": () =>
    overrides({ overrides: [{ nodes: [controlPlaneNode], talosVersion: "1.14.1" }] }),
  "override-unmatched": () =>
    overrides({ overrides: [{ nodeSelector: "pool=batch", talosVersion: "1.13.4" }] }),
  "staging-not-reported": () =>
    stagingFindings(
      buildSnapshot({ controlPlaneNodes: 1, workers: 0, talosVersion: "1.9.5" }),
      requestWith({ rebootIfStaged: true }),
    ),
  "talos-diagnostic": () =>
    preflight({
      diagnostics: new Map([
        [worker, ["kubelet server certificate rotation is enabled, but CSR is not approved"]],
      ]),
    }),
  "worker-left-out": () => {
    const skipped = {
      reason: "no route to host",
      talosVersion: "1.12.0",
      kubeletVersion: "1.34.1",
    };
    const node = { ...absent, osImage: "", successor: undefined, takesPods: false, skipped };
    return preflight({ snapshot: { ...snapshot, unmanagedNodes: [node] } });
  },
};
