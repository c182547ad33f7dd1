import { z } from "zod";
import type { Inventory } from "../inventory";
import { orAbsent, type ShapeOf } from "./lenient-schemas";

const name = z.string().max(253);

const names = z.array(name);
const uses = z.object({
  active: names,
  transient: orAbsent(names),
  named: orAbsent(names),
  assigned: orAbsent(names),
});
const link = z.object({
  name,
  mac: name,
  busPath: name,
  hasCarrier: z.boolean(),
  use: z.enum(["bond", "other", "none"]),
  uses: orAbsent(uses),
});
const defaultRoute = z.object({ family: z.enum(["IPv4", "IPv6"]), isLearned: z.boolean() });
const service = z.object({ id: name, state: z.enum(["running", "finished", "restarted", "down"]) });
const device = z.object({ busPath: name, driver: name });

/** A stored inventory. An invalid part counts as one that could not be read. */
export const inventorySchema: z.ZodType<Inventory> = z.object({
  links: orAbsent(z.array(link)),
  defaultRoutes: orAbsent(z.array(defaultRoute)),
  resolvers: orAbsent(z.array(name)),
  searchDomains: orAbsent(z.array(name)),
  services: orAbsent(z.array(service)),
  extensions: orAbsent(z.array(name)),
  devices: orAbsent(z.array(device)),
  settings: orAbsent(name),
} satisfies ShapeOf<Inventory>);
