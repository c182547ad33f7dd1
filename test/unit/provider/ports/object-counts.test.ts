import assert from "node:assert/strict";
import { countedResources } from "../../../../provider/ports/object-counts";
import { apiResources } from "../../../../simulator/kubernetes-api/api-resources";

describe("countedResources", () => {
  it("are kinds that an API serves, each once", () => {
    const served = apiResources.map(({ plural }) => plural);
    assert.equal(new Set(countedResources).size, countedResources.length);
    for (const resource of countedResources) assert.ok(served.includes(resource), resource);
  });
});
