#!/usr/bin/env node
import { createRequire } from "node:module";
import * as pulumi from "@pulumi/pulumi";
import { construct } from "./construct";
import schema from "./schema.json";

// The stored schema has no version, so that a release does not make it stale.
const { version } = createRequire(__filename)("../../package.json") as { version: string };

void pulumi.provider.main(
  { version, schema: JSON.stringify({ ...schema, version }), construct },
  process.argv.slice(2),
);
