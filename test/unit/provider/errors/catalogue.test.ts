import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { catalogue, type ErrorCode, explain } from "../../../../provider/errors/catalogue";
import { render } from "../../../../provider/errors/render";
import type { ErrorValues } from "../../../../provider/errors/error-entry";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { projectRoot } from "../../../../scripts/project-root";
import { rowsOf } from "../../../support/rows-of";

const codes = Object.keys(catalogue) as ErrorCode[];

function textOf(code: ErrorCode, values: ErrorValues): string {
  const { why, next } = explain(code, values);
  return `${why}\n${next}`;
}

/** The source files in provider/, components/ and cli/, except the catalogue. */
function readSources(): readonly string[] {
  return ["provider", "components", "cli"]
    .map((directory) => join(projectRoot(process.cwd()), directory))
    .flatMap((directory) =>
      readdirSync(directory, { recursive: true, encoding: "utf8" })
        .filter((file) => file.endsWith(".ts") && !file.startsWith(join("errors", "catalogue")))
        .map((file) => readFileSync(join(directory, file), "utf8")),
    );
}

describe("the error catalogue", () => {
  it("renders without any values", () => {
    for (const code of codes) {
      const text = textOf(code, {});
      assert.doesNotMatch(text, /undefined|NaN|\[object/, code);
      assert.doesNotMatch(text, /\.\.(?!\.)/, code);
      assert.match(render(explain(code, {}).next), /^[A-Z]/, code);
    }
  });

  it("has no unused code", () => {
    const text = readSources().join("\n");
    assert.deepEqual(
      codes.filter((code) => !text.includes(`"${code}"`)),
      [],
    );
  });

  it("takes exactly the values that a message reads", () => {
    const values = { node: "w-1", outcome: "it is busy", tries: 3 };
    assert.match(new UpgradeError("NODE_BUSY", { values }).message, /w-1 refused .* 3 times/);
    // The build fails if the compiler accepts one of these.
    const refused: ConstructorParameters<typeof UpgradeError>[] = [
      // @ts-expect-error: no values
      ["NODE_BUSY"],
      // @ts-expect-error: a missing value
      ["NODE_BUSY", { values: { node: "w-1", tries: 3 } }],
      // @ts-expect-error: a misspelt optional value
      ["LEASE_LOST", { values: { reason: "it expired", were: "before w-1" } }],
      // @ts-expect-error: a value for a message that takes none
      ["BACKUP_MISSING", { values }],
    ];
    for (const given of refused) assert.equal(new UpgradeError(...given).code, given[0]);
  });
});

// Code, values, and a pattern that the message must match.
const remedies = rowsOf(`
  CLUSTER_UNREACHABLE | reason=10.5.0.2: the proxy http://127.0.0.1:9 refuses connections | Start the proxy .*NO_PROXY
  ACCESS_REJECTED | api=Talos API; reason=certificate has expired | date on this machine.*talosctl time
  ACCESS_REJECTED | api=Talos API; reason=certificate is not yet valid | a clock is wrong
  ACCESS_REJECTED | api=Talos API; reason=certificate signature failure | different cluster
  ACCESS_REJECTED | api=Talos API; reason=Hostname/IP does not match certificate's altnames | machine.certSANs
  ACCESS_REJECTED | api=Talos API; reason=List Members: not authorized | The talosconfig lacks a role
  ACCESS_REJECTED | api=Talos API; reason=it rejects the client certificate | another cluster.*expired.*predates
  ACCESS_REJECTED | api=Kubernetes API; reason=401 Unauthorized | talosctl kubeconfig -n
  CONTROL_PLANE_DOWNTIME | | allow: ."control-plane-downtime".
  CONTROL_PLANE_DOWNTIME | voters=1; quorum=1 | one control-plane node
  CONTROL_PLANE_DOWNTIME | voters=2; quorum=2 | 2 voting members and needs 2
  DRAIN_REFUSED | node=w-1; pod=default/a; reason=r; setting=drain.barePods | pulumi config set --path drain.barePods evict
  CLUSTER_CALL_FAILED | reason=failed calling webhook "a.example.org": no endpoints | a.example.org is down and has failurePolicy: Fail
  CORDON_NOT_RESTORED | reason=failed calling webhook "a.example.org": no endpoints | set failurePolicy: Ignore
  NODE_FELL_BACK | node=w-1; runs=1.12.0 | w-1 .*runs Talos 1.12.0
  NODE_FELL_BACK | node=w-1 | "retry-fallback:w-1" to allow
  NODE_CAME_BACK_DIFFERENT | node=w-1 | "retry-fallback:w-1" to allow
  NODE_IN_MAINTENANCE | node=w-1 | "retry-fallback:w-1" to allow
  NODE_NOT_BACK | node=w-1 | "retry-fallback:w-1" to allow
`);

/** Parses `node=w-1; voters=2`. Numeric values become numbers. */
function valuesIn(cell: string): ErrorValues {
  const pairs = cell.split("; ").map((pair) => pair.split("=") as [string, string?]);
  return Object.fromEntries(pairs.map(([name, value = ""]) => [name, Number(value) || value]));
}

describe("error advice", () => {
  for (const [code = "", given = "", words = ""] of remedies) {
    it(`${code} ${given}: ${words}`, () => {
      assert.match(textOf(code as ErrorCode, valuesIn(given)), RegExp(words));
    });
  }
});
