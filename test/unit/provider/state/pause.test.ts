import assert from "node:assert/strict";
import { pauseAnnotation, readPause } from "../../../../provider/state/pause";

describe("readPause", () => {
  it("finds no pause on a Lease without the annotation", () => {
    assert.equal(readPause({ annotations: { other: "{}" } }), undefined);
  });

  const anonymous = { by: "someone", reason: "", time: null };
  const values: readonly [what: string, text: string, pause: object][] = [
    [
      "all fields",
      '{"by":"alice","reason":"freeze","time":"2026-11-23T11:00:00+01:00"}',
      { by: "alice", reason: "freeze", time: "2026-11-23T10:00:00.000Z" },
    ],
    ["plain text", "disk swap", { ...anonymous, reason: "disk swap" }],
    ["an empty value", "", anonymous],
    ["an empty object", "{}", anonymous],
    ["fields of other types", '{"by":1,"reason":[],"time":2}', anonymous],
    ["an invalid time", '{"time":"soon"}', anonymous],
  ];
  for (const [what, text, pause] of values)
    it(`reads ${what} as a pause`, () => {
      assert.deepEqual(readPause({ annotations: { [pauseAnnotation]: text } }), pause);
    });
});
