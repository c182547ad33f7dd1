/** With 5 seconds in between, more than twenty minutes: enough for a machine to boot and etcd to start. */
const tries = 240;

/** Wipes a node's etcd, but not its configuration. Labels of partitions follow. */
export const wipingWords = ["reset", "--graceful=false", "--reboot", "--wait=false"];
const labels = "--system-labels-to-wipe=";
/** Where etcd's data is by default. From Talos 1.14 on it may have a volume of its own. */
export const wipingEphemeral = `${labels}EPHEMERAL`;
export const wipingEtcdToo = `${labels}EPHEMERAL,ETCD`;

/** Functions for the steps of a recovery. Each takes the address of a node. */
export function shellFunctions(context: string | undefined): readonly string[] {
  const toNode = [...talosctlIn(context), "--nodes"];
  const talosctl = `${shellLine(...toNode)} "$1"`;
  return [
    "# What the steps below use. Nothing is done before the first of them.",
    `talosctl=${shellWord(shellLine(...toNode))} # as it is shown where something stops`,
    `stop() { printf '%s\\n' "$@" >&2; exit 1; }`,
    `answers() { ${talosctl} etcd members 2>/dev/null; }`,
    "# Whether etcd has no data, and waits to be recovered or to join others.",
    `waits() { ${talosctl} service etcd 2>/dev/null | grep -q 'STATE *Preparing'; }`,
    "# Whether the node itself says that its etcd is ill: one that cannot be reached says nothing.",
    "is_lost() {",
    '  if [ "${ROLL_BACK:-}" = yes ]; then return 0; fi',
    '  if answers "$1" >/dev/null; then',
    '    stop "etcd answers on $1: it is not lost, and this node was not wiped." \\',
    '      "If it was recovered just now, this tells what is still missing: $talosctl $1 health" \\',
    '      "To go back to the snapshot all the same: ROLL_BACK=yes sh <this file>"',
    "  fi",
    `  ${talosctl} service etcd 2>/dev/null | grep '^HEALTH' | grep -qv OK`,
    "}",
    "# From Talos 1.14 on etcd may have a volume of its own, which only then has a location. Others refuse to wipe what is none.",
    "labels() {",
    `  if ${talosctl} get volumestatus ETCD -o yaml 2>/dev/null | grep -q '^ *location: .'; then`,
    `    echo ${shellWord(wipingEtcdToo)}`,
    "  else",
    `    echo ${shellWord(wipingEphemeral)}`,
    "  fi",
    "}",
    "# Looks again each time: the network or other machines may be back by now, and etcd with them.",
    "wipe() {",
    '  if waits "$1"; then return 0; fi',
    `  is_lost "$1" && ${talosctl} ${shellLine(...wipingWords)} "$(labels "$1")"`,
    "}",
    `# Every 5 seconds, ${String(tries)} times at most: patiently <what> <address>`,
    "patiently() {",
    "  tries=0",
    '  until "$@"; do',
    "    tries=$((tries + 1))",
    `    if [ "$tries" -ge ${String(tries)} ]; then`,
    `      stop "Given up after ${String(tries)} tries. These tell why:" "$talosctl $2 service etcd" "$talosctl $2 dmesg"`,
    "    fi",
    "    sleep 5",
    "  done",
    "}",
  ];
}

/** With the chosen context. */
export function talosctlIn(context: string | undefined): readonly string[] {
  return context === undefined ? ["talosctl"] : ["talosctl", "--context", context];
}

/** Quotes a text as one word of a POSIX shell. */
export function shellWord(text: string): string {
  return /^[A-Za-z0-9_./:@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

export function shellLine(...words: readonly string[]): string {
  return words.map(shellWord).join(" ");
}

/** Keeps a text within its comment. */
export function inComment(text: string): string {
  return text.replace(/\p{Cc}+/gu, " ");
}
