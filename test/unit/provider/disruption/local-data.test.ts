import assert from "node:assert/strict";
import { likelyDataDirectories, findDataLosses } from "../../../../provider/disruption/local-data";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { buildPodFacts } from "../run/pods";

describe("likelyDataDirectories", () => {
  const mounts = [
    ["data", "/var/loki", true],
    ["ollama-data", "/var/lib/ollama", true],
    ["pgdata", "/var/lib/postgresql", true],
    ["alertmanager-main-db", "/alertmanager", true],
    ["storage-volume", "/prometheus", true],
    ["empty-dir", "/bitnami/redis/data/", true],
    ["data", "/usr/local/etc/haproxy", false],
    ["scratch-data", "/controller", false],
    ["socket-dir", "/csi-data", false],
    ["metadata", "/var/info", false],
    ["data", "/var/cache/nginx", false],
    ["files", "/var/lib/mysql", true],
    ["files", "/data/db", true],
    ["tzdata", "/usr/share/zoneinfo", false],
    ["plugins", "/plugins", false],
  ] as const;
  for (const [name, path, isData] of mounts)
    it(`${isData ? "lists" : "skips"} the volume ${name} at ${path}`, () => {
      const directories = likelyDataDirectories({ emptyDirMounts: [{ name, path }] });
      assert.deepEqual(directories, isData ? [path] : []);
    });
});

describe("findDataLosses", () => {
  const statefulSet = { kind: "StatefulSet", name: "db" };
  const replicaSet = { kind: "ReplicaSet", name: "web" };
  const labels = { "app.kubernetes.io/name": "grafana" };
  const emptyDir = (path: string, nested?: string[]) => ({
    emptyDirMounts: [{ name: "files", path, ...(nested && { nested }) }],
  });
  const host = (hostPath: string, path = "/data") => ({
    hostPathMounts: [{ name: "files", path, hostPath }],
  });
  // prettier-ignore
  const rows: readonly [string, Partial<PodFacts>, lost?: string][] = [
    ["a StatefulSet's data", { controller: statefulSet, ...emptyDir("/data") }, "emptyDir /data"],
    ["its temporary files", { controller: statefulSet, ...emptyDir("/tmp") }],
    ["its pod that has never started", { controller: statefulSet, phase: "Pending", ...emptyDir("/data") }],
    ["its pod that has failed", { controller: statefulSet, phase: "Failed", ...emptyDir("/data") }],
    ["a Deployment's cache", emptyDir("/data")],
    ["a declared directory", { labels, ...emptyDir("/var/lib/grafana/") }, "emptyDir /var/lib/grafana"],
    ["the same inside an emptyDir", { labels, ...emptyDir("/var/lib") }, "emptyDir /var/lib/grafana"],
    ["the same with a volume of its own", { labels, ...emptyDir("/var/lib", ["/var/lib/grafana"]) }],
    ["an emptyDir inside a declared directory", { labels, ...emptyDir("/var/lib/grafana/plugins") }],
    ["a hostPath that is mounted like data", host("/var/mnt/a"), "hostPath /var/mnt/a"],
    ["a hostPath that is named like data", host("/var/mnt/data/a", "/srv"), "hostPath /var/mnt/data/a"],
    ["a hostPath at a declared directory", { labels, ...host("/var/mnt/a", "/var/lib/grafana") }, "hostPath /var/mnt/a"],
    ["a hostPath of any other name", host("/var/mnt/a", "/config"), "hostPath /var/mnt/a"],
    ["a hostPath of Rook's gateway", { labels: { app: "rook-ceph-rgw" }, ...host("/var/lib/rook/log") }],
    ["a Deployment's database", emptyDir("/var/lib/postgresql/data"), "emptyDir /var/lib/postgresql/data"],
    ["the same in a volume named like a cache", { emptyDirMounts: [{ name: "tmp", path: "/var/lib/mysql" }] }, "emptyDir /var/lib/mysql"],
    ["its temporary directory", emptyDir("/var/lib/mysql/tmp")],
    ["a Job's database", { controller: { kind: "Job", name: "a" }, runsToCompletion: true, ...emptyDir("/var/lib/mysql") }],
    ["a directory of the kubelet", host("/var/lib/kubelet/plugins")],
    ["a hostPath of a pod that cannot move", { name: "pinned", ...host("/var/mnt/a") }],
    ["a hostPath of a Job", { controller: { kind: "Job", name: "a" }, runsToCompletion: true, ...host("/var/mnt/a") }],
    ["a hostPath of an operator's pod", { controller: { kind: "Manager", name: "a", apiVersion: "a.io/v1" }, ...host("/var/mnt/a") }],
    ["a claim on a hostPath", { mountedClaims: ["on-host"] }, "hostPath /var/mnt/claim"],
    ["another claim", { mountedClaims: ["network"] }],
  ];
  for (const [title, facts, lost] of rows)
    it(`${lost === undefined ? "skips" : "finds"} ${title}`, () => {
      const losses = findDataLosses(buildPodFacts({ controller: replicaSet, ...facts }), {
        request: { unevictedPods: undefined },
        pods: [],
        hostPathOf: (claim) => (claim.endsWith("/on-host") ? "/var/mnt/claim" : undefined),
        mayMove: ({ name }) => name !== "pinned",
      });
      assert.deepEqual(
        losses.map(({ kind, path }) => `${kind} ${path}`),
        lost === undefined ? [] : [lost],
      );
    });
});

describe("a directory that members replicate", () => {
  const member = (uid: string, facts: Partial<PodFacts> = {}): PodFacts =>
    buildPodFacts({
      ...{ uid, name: uid, node: "a", ready: true },
      controller: { kind: "StatefulSet", name: "alertmanager" },
      labels: { "app.kubernetes.io/name": "alertmanager" },
      emptyDirMounts: [{ name: "alertmanager-db", path: "/alertmanager" }],
      ...facts,
    });
  const elsewhere = { node: "b" };
  const withDatabase = {
    emptyDirMounts: [
      { name: "db", path: "/alertmanager" },
      { name: "db-2", path: "/other" },
    ],
  };
  // prettier-ignore
  const rows: readonly [string, own: Partial<PodFacts>, other: Partial<PodFacts> | undefined, lost: string][] = [
    ["no other member", {}, undefined, "/alertmanager"],
    ["a member on another node", {}, elsewhere, ""],
    ["the same for a pod that cannot move", { name: "pinned" }, elsewhere, ""],
    ["an unready member", {}, { ...elsewhere, ready: false }, "/alertmanager"],
    ["a terminating member", {}, { ...elsewhere, terminating: true }, "/alertmanager"],
    ["a member of another set", {}, { ...elsewhere, controller: { kind: "StatefulSet", name: "other" } }, "/alertmanager"],
    ["a member on the same node", {}, {}, ""],
    ["the same if they cannot move", { name: "pinned" }, {}, "/alertmanager"],
    ["the same if they tolerate the cordon", { toleratesCordon: true }, {}, "/alertmanager"],
    ["the same if the drain leaves them", { labels: { "app.kubernetes.io/name": "alertmanager", left: "true" } }, {}, "/alertmanager"],
    ["another volume of a member", withDatabase, elsewhere, "/other"],
  ];
  for (const [title, own, other, lost] of rows)
    it(`loses [${lost}] with ${title}`, () => {
      const pod = member("0", own);
      const losses = findDataLosses(pod, {
        request: { unevictedPods: { matchLabels: { left: "true" } } },
        pods: [pod, ...(other ? [member("1", other)] : [])],
        hostPathOf: () => undefined,
        mayMove: ({ name }) => name !== "pinned",
      });
      assert.equal(losses.map(({ path }) => path).join(), lost);
    });
});
