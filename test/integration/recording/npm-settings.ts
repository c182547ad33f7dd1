import { execa } from "execa";

/** The variables with which npm finds its cache and its registry here, for a shell with another home directory. */
export async function npmSettings(): Promise<Record<string, string>> {
  const wanted = /^(?:npm_config_\w+|https?_proxy|node_extra_ca_certs|ssl_cert_file)$/i;
  const settings: Record<string, string> = {};
  for (const name of ["cache", "registry"])
    settings[`npm_config_${name}`] = (await execa("npm", ["config", "get", name])).stdout.trim();
  for (const [name, value] of Object.entries(process.env))
    if (wanted.test(name) && value !== undefined) settings[name] = value;
  return settings;
}
