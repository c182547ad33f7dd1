/** These stay strings even if they are JSON. */
const givenAsText = ["talosconfig", "kubeconfig"];

/** Parses a setting. Pulumi provides strings, with JSON for lists and objects. */
export function readSetting(name: string, text: string): unknown {
  if (givenAsText.includes(name) || !/^\s*[[{]/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
