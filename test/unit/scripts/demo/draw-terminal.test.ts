import assert from "node:assert/strict";
import { drawTerminal, withoutColours } from "../../../../scripts/demo/draw-terminal";

const red = "\u001b[38;5;9m";
const end = "\u001b[0m";

describe("drawTerminal", () => {
  it("keeps colours, and text as text", () => {
    const picture = drawTerminal([`a ${red}<b> & c${end} d`], 80);
    assert.match(picture, />a <tspan fill="#f47067">&lt;b&gt; &amp; c<\/tspan> d<\/text>/);
  });

  it("cuts off what is wider than the terminal", () => {
    assert.match(drawTerminal([`1234${red}5678`], 6), />1234<tspan fill="#f47067">5…<\/tspan></);
  });
});

describe("withoutColours", () => {
  it("gives the letters alone", () => {
    assert.equal(withoutColours(`a ${red}b${end} c`), "a b c");
  });
});
