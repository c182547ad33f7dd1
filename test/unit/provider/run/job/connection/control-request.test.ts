import assert from "node:assert/strict";
import { type KubernetesApi, PortError, type TalosApi } from "../../../../../../provider/ports";
import {
  controlRequest,
  isOutageOfQuorum,
  mayHaveLostApi,
} from "../../../../../../provider/run/job/connection/control-request";

describe("controlRequest", () => {
  type State = "responds" | "forbids" | "silent";
  const respond = <T>(state: State, value: T): Promise<T> => {
    if (state === "responds") return Promise.resolve(value);
    const kind = state === "forbids" ? "not-permitted" : "unreachable";
    return Promise.reject(new PortError({ kind, message: state }));
  };
  const rows = [
    ["talos", { talos: "responds", kubernetes: "silent" }, undefined],
    ["talos", { talos: "forbids", kubernetes: "silent" }, undefined],
    ["talos", { talos: "silent", kubernetes: "silent" }, "both"],
    ["talos", { talos: "silent", kubernetes: "responds" }, "talos"],
    ["talos", { talos: "silent", kubernetes: "responds", isAwaited: true }, "talos"],
    ["talos", { talos: "silent", kubernetes: "responds", isDown: true }, "talos"],
    [
      "talos",
      { talos: "silent", kubernetes: "responds", isAwaited: true, isDown: true },
      undefined,
    ],
    ["kubernetes", { talos: "silent", kubernetes: "responds" }, undefined],
    ["kubernetes", { talos: "silent", kubernetes: "forbids" }, undefined],
    ["kubernetes", { talos: "silent", kubernetes: "silent" }, "both"],
    ["kubernetes", { talos: "responds", kubernetes: "silent" }, "kubernetes"],
    ["kubernetes", { talos: "responds", kubernetes: "silent", isDown: true }, undefined],
  ] as const;
  for (const [api, cluster, expected] of rows)
    it(`returns ${expected} for a silent call to ${api}, with ${JSON.stringify(cluster)}`, async () => {
      const [isAwaited, ready] = ["isAwaited" in cluster, !("isDown" in cluster)];
      const talos = {
        version: () => respond(cluster.talos, {}),
        members: () => respond(cluster.talos, []),
        machineStatus: () => respond(cluster.talos, { stage: "running", ready }),
      } as unknown as TalosApi;
      const kubernetes = {
        clusterUid: () => respond(cluster.kubernetes, "uid"),
        nodes: () => respond(cluster.kubernetes, [{ name: "cp", ready }]),
      } as unknown as KubernetesApi;
      const controlPlane = () => [{ name: "cp", address: "10.0.0.1", isAwaited, hasServed: false }];
      assert.equal(await controlRequest({ talos, kubernetes, controlPlane })(api), expected);
    });
});

describe("mayHaveLostApi", () => {
  const rows = [
    [["ready", "ready", "ready"], false],
    [["down", "ready", "ready"], true],
    [["restarted", "ready", "ready"], true],
    [["down", "ready, reached", "ready"], false],
    [["restarted, reached", "ready, reached", "ready"], false],
    [["down, reached", "ready", "ready"], true],
    [["down", "down", "ready, reached"], true],
    [["down", "ready, reached"], true],
    [["restarted"], true],
    [["ready"], false],
  ] as const;
  for (const [states, expected] of rows)
    it(`is ${expected} for: ${states.join("; ")}`, () => {
      const nodes = states.map((state) => ({
        isReady: !state.includes("down"),
        isAwaited: state.includes("restarted"),
        hasServed: state.includes("reached"),
      }));
      assert.equal(mayHaveLostApi(nodes), expected);
    });
});

describe("isOutageOfQuorum", () => {
  const states = {
    up: { isDown: false, isAwaited: false },
    off: { isDown: true, isAwaited: false },
    ours: { isDown: false, isAwaited: true },
  };
  for (const [members, expected] of [
    [["up", "off", "off"], true],
    [["up", "off", "ours"], true],
    [["up", "up", "off"], false],
    [["up", "ours", "ours"], false],
    [["ours"], false],
    [["up", "up", "up", "off", "off"], false],
    [["up", "up", "ours", "off", "off"], true],
  ] as const)
    it(`is ${expected} for ${members.join(", ")}`, () => {
      assert.equal(isOutageOfQuorum(members.map((each) => states[each])), expected);
    });
});
