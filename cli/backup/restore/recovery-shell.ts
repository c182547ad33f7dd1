/** At 5-second intervals this is over 20 minutes, enough for a machine to boot and etcd to start. */
const tries = 240;

/** Wipes a node's etcd data but not its configuration. Partition labels are appended. */
export const resetArguments = ["reset", "--graceful=false", "--reboot", "--wait=false"];
const labels = "--system-labels-to-wipe=";
/** etcd's data is on EPHEMERAL by default. Since Talos 1.14 it may have its own volume. */
export const wipeEphemeralFlag = `${labels}EPHEMERAL`;
export const wipeEphemeralAndEtcdFlag = `${labels}EPHEMERAL,ETCD`;

/** Shell functions used by the recovery steps. Each takes a node address. */
export function shellFunctions(context: string | undefined): readonly string[] {
  const toNode = [...talosctlCommand(context), "--nodes"];
  const talosctl = `${shellLine(...toNode)} "$1"`;
  return [
    "# Helper functions. Nothing runs before step 1.",
    `talosctl=${shellWord(shellLine(...toNode))} # used in error messages`,
    `stop() { printf '%s\\n' "$@" >&2; exit 1; }`,
    `is_serving() { ${talosctl} etcd members 2>/dev/null; }`,
    "# True if etcd has no data and is waiting to be recovered or to join the cluster.",
    `is_waiting() { ${talosctl} service etcd 2>/dev/null | grep -q 'STATE *Preparing'; }`,
    "# True if the node reports its etcd as unhealthy. False if the node is unreachable.",
    "is_lost() {",
    '  if [ "${ROLL_BACK:-}" = yes ]; then return 0; fi',
    '  if is_serving "$1" >/dev/null; then',
    '    stop "etcd is responding on $1: it is not lost, and this node was not wiped." \\',
    '      "If it was just recovered, check the remaining problems with: $talosctl $1 health" \\',
    '      "To roll back to the snapshot anyway: ROLL_BACK=yes sh <this file>"',
    "  fi",
    `  ${talosctl} service etcd 2>/dev/null | grep '^HEALTH' | grep -qv OK`,
    "}",
    "# Since Talos 1.14 etcd may have its own volume, which then has a location. Talos refuses to wipe a volume that does not exist.",
    "labels() {",
    `  if ${talosctl} get volumestatus ETCD -o yaml 2>/dev/null | grep -q '^ *location: .'; then`,
    `    echo ${shellWord(wipeEphemeralAndEtcdFlag)}`,
    "  else",
    `    echo ${shellWord(wipeEphemeralFlag)}`,
    "  fi",
    "}",
    "# Checks again on every attempt, because the network or other machines, and with them etcd, may have recovered.",
    "wipe() {",
    '  if is_waiting "$1"; then return 0; fi',
    `  is_lost "$1" && ${talosctl} ${shellLine(...resetArguments)} "$(labels "$1")"`,
    "}",
    `# Retries every 5 seconds, at most ${String(tries)} times: retry <function> <address>`,
    "retry() {",
    "  tries=0",
    '  until "$@"; do',
    "    tries=$((tries + 1))",
    `    if [ "$tries" -ge ${String(tries)} ]; then`,
    `      stop "Gave up after ${String(tries)} attempts. To find the cause, run:" "$talosctl $2 service etcd" "$talosctl $2 dmesg"`,
    "    fi",
    "    sleep 5",
    "  done",
    "}",
  ];
}

/** The talosctl command, with `--context` if one was selected. */
export function talosctlCommand(context: string | undefined): readonly string[] {
  return context === undefined ? ["talosctl"] : ["talosctl", "--context", context];
}

/** Quotes a string as a single POSIX shell word. */
export function shellWord(text: string): string {
  return /^[A-Za-z0-9_./:@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

export function shellLine(...args: readonly string[]): string {
  return args.map(shellWord).join(" ");
}

/** Replaces control characters, so that the text cannot escape a shell comment. */
export function inComment(text: string): string {
  return text.replace(/\p{Cc}+/gu, " ");
}
