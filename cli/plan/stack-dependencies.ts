import { dependencies } from "../../provider/lifecycle";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import { inProject } from "../../provider/gate/stack-names";
import type { StackSource } from "./find-stack";

/** The provider's dependencies for a stack. Pulumi resolves a name without an organization as it does those in `after`. */
export function dependenciesFor(stack: StackSource | undefined): Dependencies {
  const isFile = stack?.path.endsWith("Pulumi.yaml") === false;
  const [, organization] = (isFile ? null : /^([\w.-]+)\//.exec(stack?.name ?? "")) ?? [];
  return inProject({ organization }, dependencies);
}
