import assert from "node:assert/strict";
import { readChoices, readDeclaration } from "../../../scripts/read-declaration";

const text = `
import * as pulumi from "@pulumi/pulumi";
/** How nodes
 * are emptied. */
export interface DrainArgs {
  /** Longest time, in seconds.
   * Default 300. */
  timeoutSeconds?: pulumi.Input<number>;
  pods: pulumi.Input<pulumi.Input<"refuse" | "evict">[]>;
  kubeconfig: pulumi.Input<string | undefined>;
}
export class Cluster extends pulumi.dynamic.Resource {
  /** What is pending. */
  declare public readonly plan: pulumi.Output<string[]>;
  constructor() { super(); }
}
`;

describe("readDeclaration", () => {
  it("tells an interface as its user writes it", () => {
    assert.deepEqual(readDeclaration(text, "DrainArgs"), {
      documentation: "How nodes are emptied.",
      members: [
        {
          name: "timeoutSeconds",
          type: "number",
          isRequired: false,
          documentation: "Longest time, in seconds. Default 300.",
        },
        {
          name: "pods",
          type: 'list of "refuse" or "evict"',
          isRequired: true,
          documentation: "",
        },
        { name: "kubeconfig", type: "string", isRequired: true, documentation: "" },
      ],
    });
  });

  it("tells the outputs of a class and nothing else of it", () => {
    const { members } = readDeclaration(text, "Cluster");
    assert.deepEqual(
      members.map(({ name, type }) => `${name}: ${type}`),
      ["plan: list of string"],
    );
  });

  it("does not take a missing declaration for an empty one", () => {
    assert.throws(() => readDeclaration(text, "WorkersArgs"), /WorkersArgs/);
  });
});

describe("readChoices", () => {
  const types = `
export const levels = ["low", "high"] as const;
export type Level = (typeof levels)[number];
export type Mode = "slow" | "fast";
export type Version = string;
`;

  it("tells the texts of a union and of a constant list", () => {
    assert.deepEqual(readChoices(types, "Mode"), ['"slow"', '"fast"']);
    assert.deepEqual(readChoices(types, "Level"), ['"low"', '"high"']);
  });

  it("does not take any other type for a choice", () => {
    assert.throws(() => readChoices(types, "Version"), /Version/);
    assert.throws(() => readChoices(types, "Colour"), /Colour/);
  });
});
