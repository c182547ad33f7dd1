import assert from "node:assert/strict";
import { chooseKubeletImage } from "../../../../provider/model/probe-pod";

const official = "ghcr.io/siderolabs/kubelet";
const digest = `sha256:${"a".repeat(64)}`;

describe("chooseKubeletImage", () => {
  const rows: readonly (readonly [string, string | undefined, readonly string[], string])[] = [
    ["Talos' default", undefined, ["registry.k8s.io/pause:3.10"], `${official}:v1.35.4`],
    [
      "a mirror's, with its suffix",
      "mirror.example.org/kubelet:v1.35.4-fat",
      [],
      "mirror.example.org/kubelet:v1.35.4-fat",
    ],
    ["a pinned one", `${official}:v1.35.4@${digest}`, [], `${official}:v1.35.4@${digest}`],
    ["an older one that is present", undefined, [`${official}:v1.35.1`], `${official}:v1.35.1`],
    ["none of a similar repository", undefined, [`${official}-tools:v1`], `${official}:v1.35.4`],
  ];
  for (const [title, kubelet, present, expected] of rows)
    it(`takes ${title}`, () => {
      const configuration = {
        images: kubelet ? { kubelet } : {},
        documentKinds: [],
        settings: [],
        installsExtensions: false,
        shape: "",
      };
      assert.equal(
        chooseKubeletImage({ configuration, kubeletVersion: "1.35.4" }, present),
        expected,
      );
    });
});
