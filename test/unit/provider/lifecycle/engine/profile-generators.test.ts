import assert from "node:assert/strict";
import { generatorFindings } from "../../../../../provider/lifecycle/engine/profile-generators";
import type { Hop, Plan } from "../../../../../provider/model/plan";
import type { Request } from "../../../../../provider/model/request";
import { buildOverride, buildRequest } from "../../../../support/request-builder";

type Changes = Pick<Plan, "hops" | "changes">;

const hop = (from: string, to: string): Changes => ({
  hops: [{ kind: "talos", from, to } as Hop],
  changes: [],
});

const onlyWritten: Changes = {
  hops: [],
  changes: [
    {
      kind: "update-profile",
      path: "",
      moves: [{ component: "Talos", from: "1.13.9", to: "1.14.8" }],
    },
  ],
};

async function codes(text: string, plan: Changes, request: Partial<Request> = {}) {
  const nodes = [{ name: "w-1", address: "10.5.0.3", labels: {} }];
  const findings = await generatorFindings(
    {
      request: buildRequest({ profile: "cluster.yaml", talosVersion: "1.14.8", ...request }),
      nodes,
      plan,
    },
    { readText: () => Promise.resolve(text) },
  );
  return findings.map(({ code }) => code);
}

describe("generatorFindings", () => {
  const crossing = hop("1.13.9", "1.14.8");
  const talconfig = "nodes: [{ hostname: w-1, ipAddress: 10.5.0.3 }]\n";
  const patched = `${talconfig}patches: ["@api-server.yaml"]\n`;

  for (const [title, warns, text, plan, profile = "cluster.yaml"] of [
    ["talhelper with patches, before the hop to 1.14", true, patched, crossing],
    ["talhelper with patches, if only the file gets 1.14", true, patched, onlyWritten],
    ["talenv.yaml", true, "talosVersion: v1.13.9", crossing, "talos/talenv.yaml"],
    ["talhelper without patches", false, talconfig, crossing],
    ["talhelper within 1.13", false, patched, hop("1.13.0", "1.13.9")],
    ["talhelper within 1.14", false, patched, hop("1.14.1", "1.14.8")],
    ["another file", false, "nodes: [{ host: w-1 }]\npatchesDir: .", crossing],
  ] as const)
    it(`${warns ? "warns" : "does not warn"} of the layout for ${title}`, async () => {
      assert.deepEqual(
        await codes(text, plan, { profile }),
        warns ? ["profile-changes-layout"] : [],
      );
    });

  const overrides = [buildOverride({ nodes: ["w-1"], talosVersion: "1.13.9" })];
  for (const [title, warns, entry, request] of [
    ["by name", true, "host: w-1, talosVersion: v1.13.9", {}],
    ["by FQDN", true, "host: w-1.example.org, talosVersion: 1.13.9", {}],
    ["by address", true, "host: other, ip: 10.5.0.3, talosVersion: 1.13.9", {}],
    ["that is the requested one", false, "host: w-1, talosVersion: v1.14.8", {}],
    ["that an override repeats", false, "host: w-1, talosVersion: 1.13.9", { overrides }],
    ["on a node that is excluded", false, "host: w-1, talosVersion: 1.13.9", { nodes: ["cp-1"] }],
    ["on another node", false, "host: w-10, talosVersion: 1.13.9", {}],
  ] as const)
    it(`${warns ? "warns" : "does not warn"} of a topf node's version ${title}`, async () => {
      const found = await codes(`nodes: [{ ${entry} }]`, crossing, request);
      assert.deepEqual(found, warns ? ["profile-node-version-ignored"] : []);
    });
});
