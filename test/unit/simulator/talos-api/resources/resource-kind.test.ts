import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import { ResourceDefinitionSchema } from "../../../../../simulator/proto/generated/specs_pb";
import { machineConfigs } from "../../../../../simulator/talos-api/resources/cluster-kinds";
import { kubeletSpecs } from "../../../../../simulator/talos-api/resources/kubernetes-kinds";
import {
  createResourceHistory,
  definitionOf,
  resourceDefinitions,
} from "../../../../../simulator/talos-api/resources/resource-kind";
import {
  imageFactorySchematics,
  machineStatuses,
  services,
} from "../../../../../simulator/talos-api/resources/runtime-kinds";
import { testSimulated } from "../fixtures/test-call";

const calendar = (ms: number): Date => new Date(ms);

describe("definitionOf", () => {
  // cosi-project/runtime v1.14.1 pkg/resource/meta/spec/resource_definition.go Fill.
  it("derives the short names from the capitals and the suffix", () => {
    const { allAliases, displayType, sensitivity } = definitionOf(machineConfigs);
    const expected = [
      ...["machineconfigs", "machineconfigs.config", "machineconfigs.config.talos"],
      ...["machineconfig", "mc", "mcs"],
    ];
    assert.deepEqual(allAliases, expected);
    assert.equal(displayType, "MachineConfig");
    assert.equal(sensitivity, 1);
  });

  it("gives a word of one capital no initials, but keeps its own alias", () => {
    assert.deepEqual(definitionOf(services).aliases, ["svc", "service"]);
  });
});

describe("resourceDefinitions", () => {
  it("defines itself, and leaves out what the node's Talos does not have", () => {
    const idsAt = (talosVersion: string): string[] => {
      const { sim, worker } = testSimulated({ talosVersion });
      const kind = resourceDefinitions([machineConfigs, imageFactorySchematics]);
      return kind.list(sim, worker).map(({ id }) => id);
    };
    const old = ["machineconfigs.config.talos.dev", "resourcedefinitions.meta.cosi.dev"];
    assert.deepEqual(idsAt("1.13.9"), old);
    assert.ok(idsAt("1.14.0").includes("imagefactoryschematics.runtime.talos.dev"));
  });

  it("encodes what talosctl resolves by", () => {
    const { sim, worker } = testSimulated();
    const [resource] = resourceDefinitions([machineConfigs]).list(sim, worker);
    const spec = fromBinary(ResourceDefinitionSchema, resource?.proto ?? Buffer.alloc(0));
    assert.equal(spec.defaultNamespace, "config");
    assert.equal(spec.resourceType, "MachineConfigs.config.talos.dev");
  });
});

describe("createResourceHistory", () => {
  it("raises the version with each change and keeps the day of creation", () => {
    const { sim, clock, worker } = testSimulated();
    const history = createResourceHistory(sim, calendar);
    const read = () => history.list(worker, machineStatuses)[0]?.metadata;
    assert.equal(read()?.version, "1");
    clock.advance(1000);
    assert.equal(read()?.version, "1");
    worker.ready = false;
    const changed = read();
    assert.equal(changed?.version, "2");
    assert.equal(changed.updated?.seconds, (changed.created?.seconds ?? 0n) + 1n);
  });

  it("begins anew with each boot", () => {
    const { sim, worker } = testSimulated();
    const history = createResourceHistory(sim, calendar);
    history.list(worker, machineStatuses);
    worker.ready = false;
    history.list(worker, machineStatuses);
    worker.bootId = "another";
    assert.equal(history.list(worker, machineStatuses)[0]?.metadata?.version, "1");
  });

  it("takes the version that the world keeps itself", () => {
    const { sim, worker } = testSimulated();
    worker.kubeletSpecVersion = 7;
    const [resource] = createResourceHistory(sim, calendar).list(worker, kubeletSpecs);
    assert.equal(resource?.metadata?.version, "7");
  });

  it("has nothing of a type that came later", () => {
    const { sim, worker } = testSimulated({ talosVersion: "1.13.0" });
    const history = createResourceHistory(sim, calendar);
    assert.deepEqual(history.list(worker, imageFactorySchematics), []);
  });
});
