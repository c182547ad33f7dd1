import assert from "node:assert/strict";
import { render } from "../../../../../../provider/errors/render";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { restoreConfigurations } from "../../../../../../provider/run/recovery/advice/previous-configurations";
import { buildRequest } from "../../../../../support/request-builder";
import { buildSnapshot } from "../../../../../support/snapshot-builder";

function adviseOnConfiguration(
  previous: string | undefined,
  passphrasePath?: string,
  node = "demo-worker-1",
): string {
  const { backupStorage } = buildRequest();
  const encryption = { recipients: [], passphrasePath };
  const request = buildRequest({ backupStorage: { ...backupStorage, encryption } });
  const staged = { fields: "machine.env", previous };
  const hop: BegunHop = {
    kind: "reboot",
    to: "1.13.0",
    isUpgrade: false,
    isRepair: false,
    goal: {},
    tolerated: [],
    nodes: [{ node, isControlPlane: false, from: "1.13.0", image: "", staged, hasFailed: true }],
  };
  const diagnosis = { code: "CHECKS_FAILED", cause: "" };
  const facts = { request, snapshot: buildSnapshot(), plan: { hops: [] }, hop, diagnosis };
  return render(restoreConfigurations([node], facts) ?? "", {
    name: "prod",
  });
}

describe("restoreConfigurations", () => {
  const cases: readonly (readonly [string | undefined, RegExp, passphrasePath?: string])[] = [
    ["/backups/a b.yaml", /--file '\/backups\/a b\.yaml' &&/],
    [
      "s3://b/a.yaml.age",
      /read-backup --stack prod --identity <.*> s3:\S+ \| talosctl .* \/dev\/stdin &&/,
    ],
    [
      "/a.yaml.age",
      /read-backup --stack prod --passphrase-file <.*> \/a\.yaml\.age .*\| talosctl/,
      "/phrase",
    ],
    ["vault://a.yaml.age", /vault:.* read-backup --stack prod --identity <.*> <.*\| talosctl/],
    [undefined, /--file <.*> &&/],
  ];
  for (const [previous, command, passphrasePath] of cases) {
    it(`saves no copy of a configuration that is stored at ${previous ?? "no location"}`, () => {
      assert.match(adviseOnConfiguration(previous, passphrasePath), command);
    });
  }

  it("has no advice for a node that has left the cluster", () => {
    assert.equal(adviseOnConfiguration("/a.yaml", undefined, "demo-worker-9"), "");
  });
});
