import assert from "node:assert/strict";
import { basename } from "node:path";
import { isPulumiUp, readProcess } from "../../../../../provider/adapters/system/pulumi-command";

describe("isPulumiUp", () => {
  const shell = "sh pulumi-resource-pulumi-nodejs";
  const cases = [
    { ancestors: ["/opt/bin/pulumi up --yes"], expected: true },
    { ancestors: [shell, "pulumi --cwd infra update"], expected: true },
    { ancestors: [shell, "pulumi preview"], expected: false },
    { ancestors: ["pulumi preview --stack up"], expected: false },
    { ancestors: ["pulumi preview", "pulumi up"], expected: false },
    { ancestors: [shell, "make up"], expected: false },
    { ancestors: ["pulumi up --stack preview"], expected: true },
    { ancestors: ["pulumi -s pre up"], expected: true },
    { ancestors: ["pulumi --non-interactive -v=3 -Cinfra up"], expected: true },
    { ancestors: ["pulumi -C up refresh"], expected: false },
    { ancestors: ["pulumi destroy -m update"], expected: false },
    { ancestors: ["pulumi up --preview-only"], expected: false },
    { ancestors: [], expected: false },
  ];
  for (const { ancestors, expected } of cases)
    it(`is ${expected} below ${JSON.stringify(ancestors)}`, () => {
      const read = (id: number) => {
        const argv = ancestors[id]?.split(" ");
        return argv && { parentId: id + 1, argv };
      };
      assert.equal(isPulumiUp(read, 0), expected);
    });
});

describe("readProcess", () => {
  it("reads the parent and the command line of a process", () => {
    const { parentId, argv } = readProcess(process.pid) ?? assert.fail();
    assert.equal(parentId, process.ppid);
    assert.equal(basename(argv[0] ?? ""), basename(process.argv0));
  });

  it("returns nothing for a process that does not exist", () => {
    assert.equal(readProcess(2 ** 30), undefined);
  });
});
