import { msg } from "../../../errors/message";
import type { RunState } from "../../job/run-state";
import type { ChangedComponent } from "./broken-components";
import type { Version } from "../../../model/version";
import { UpgradeError } from "../../../errors/upgrade-error";
import { controlPlaneNames } from "../../../model/node";
import { readErrors } from "../../cluster/control-plane/component-containers";

/** Returns COMPONENT_NOT_READY for the first of the components, after it has reported the errors in its log. */
export async function componentError(
  { ports }: RunState,
  broken: readonly ChangedComponent[],
  version: Version,
): Promise<UpgradeError> {
  const component =
    controlPlaneNames.find((name) => broken.some((each) => each.component === name)) ??
    controlPlaneNames[0];
  const affected = broken.filter((each) => each.component === component);
  const { name = "", address = "" } = affected[0]?.node ?? {};
  const { lines, command } = await readErrors(ports.talos, { address, component, version });
  // A log can hold secrets that we cannot recognize. Unlike errors and warnings, this is neither stored nor sent.
  if (lines.length > 0) ports.reporter.info(`${name}: ${component} logged: ${lines.join(" | ")}`);
  const quoted = lines.length > 0 ? "The errors in its log are in the output of pulumi up. " : "";
  return new UpgradeError("COMPONENT_NOT_READY", {
    values: {
      component,
      to: version,
      nodes: affected.map(({ node }) => node.name).join(", "),
      log: msg`${quoted}For details, run: ${command}`,
    },
  });
}
