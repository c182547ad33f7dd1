import assert from "node:assert/strict";
import { NodeAddresses } from "../../../../../../provider/run/job/owners/node-addresses";

const at = (address: string, name = "w-1") => ({ name, address });

describe("NodeAddresses", () => {
  it("gives every old copy of a node its latest address", () => {
    const addresses = new NodeAddresses();
    addresses.noteFound(at("a"), "b");
    addresses.noteFound(at("b"), "c");
    assert.deepEqual(
      ["a", "b", "c"].map((old) => addresses.of(at(old))),
      ["c", "c", "c"],
    );
  });

  it("leaves another node at the address that one has left", () => {
    const addresses = new NodeAddresses();
    addresses.noteFound(at("a"), "b");
    assert.equal(addresses.of(at("a", "w-2")), "a");
  });

  it("follows a node that is observed back at its first address", () => {
    const addresses = new NodeAddresses();
    addresses.noteFound(at("a"), "b");
    addresses.noteObserved([at("a")]);
    assert.deepEqual([addresses.of(at("a")), addresses.of(at("b"))], ["a", "a"]);
  });
});
