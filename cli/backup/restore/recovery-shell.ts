import { shellQuote } from "../../../provider/errors/shell-quote";
/** A numbered part of the script. */
export interface Step {
  readonly title: string;
  readonly lines: readonly string[];
}

/** How the operator runs this package. */
export const npx: readonly string[] = ["npx", "--no-install", "pulumi-talos-upgrade"];

/** Deadline for downloading, decrypting or uploading the snapshot. */
export const transferSeconds = 3_600;

/** Enough for a machine to boot and etcd to start. */
export const waitMinutes = 20;

/** Deadline of a call that transfers no file. */
export const callSeconds = 15;

/** Wipes a node's etcd data but not its configuration. Partition labels are appended. */
export const resetArguments = ["reset", "--graceful=false", "--reboot", "--wait=false"];
const labels = "--system-labels-to-wipe=";
/** etcd's data is on EPHEMERAL by default. Since Talos 1.14 it may have its own volume. */
export const wipeEphemeralFlag = `${labels}EPHEMERAL`;
export const wipeEphemeralAndEtcdFlag = `${labels}EPHEMERAL,ETCD`;

/** Shell functions used by the recovery steps. `workers` are addresses. */
export function shellFunctions(workers: readonly string[]): readonly string[] {
  const nodes = workers.length === 0 ? ["<address of a worker>"] : workers.map(shellQuote);
  return [
    "# Helper functions. Nothing changes before step 1.",
    `self='sh <this file>'; [ ! -f "$0" ] || self="sh '$0'"`,
    'talosctl="$self talosctl --nodes" # used in error messages',
    `reboot=$(for node in ${shellLine(...nodes)}; do printf '%s\\n' "$talosctl $node reboot"; done)`,
    ...callFunctions,
    ...etcdFunctions(),
  ];
}

const callFunctions: readonly string[] = [
  "state='Nothing was wiped.'",
  "are_workers_stale=",
  "exec 3>&2 # A signal may arrive while the output of a call is redirected.",
  "stop() {",
  '  [ -z "$are_workers_stale" ] ||',
  `    set -- "$@" 'The workers keep outdated caches after a restore. Once it has finished, reboot them one at a time:' "$reboot"`,
  `  printf '%s\\n' "$@" "$state" >&3; exit 1`,
  "}",
  "# A private directory for the talosconfig and the decrypted snapshot. It is removed when the script ends.",
  "work=$(mktemp -d)",
  'output="$work/output" # of the last call',
  "pid=",
  `trap 'rm -rf "$work"' EXIT`,
  `trap '[ -z "$pid" ] || kill "$pid" 2>/dev/null || :; stop Interrupted.' HUP INT QUIT PIPE TERM`,
  "# Runs a command with a deadline, because talosctl has none for most calls: within <seconds> <command>",
  "within() {",
  "  limit=$1; shift",
  '  "$@" 3>&- & pid=$!',
  "  (",
  '    while [ "$limit" -gt 0 ] && kill -0 "$pid"; do sleep 1; limit=$((limit - 1)); done',
  '    [ "$limit" -gt 0 ] || kill -9 "$pid"',
  "  ) >/dev/null 2>&1 3>&- &",
  '  code=0; wait "$pid" 2>/dev/null || code=$?; pid=',
  '  [ "$code" -ne 137 ] || echo "$1: no response within $limit s" >&2',
  '  return "$code"',
  "}",
  "# The same, with the output in $output.",
  'call() { within "$@" >"$output" 2>&1; }',
  "# True if the last call failed as calls do while a node reboots. A rejected certificate is reported as Unavailable too.",
  "is_temporary() {",
  `  ! grep -Eq 'x509:|tls:' "$output" &&`,
  `    grep -Eq 'no response within|code = (Unavailable|DeadlineExceeded|Canceled|FailedPrecondition|Internal)|EOF|is not registered' "$output"`,
  "}",
  `fail() { stop "$(cat "$output")" "Retrying will not help. Fix this error first."; }`,
  "# A call that stops the script unless it succeeds or its error is temporary.",
  'request() { call "$@" || { is_temporary || fail; return 1; }; }',
  "# Retries every 5 seconds: wait_for <description> <function> <address>",
  "wait_for() {",
  `  printf 'Waiting up to ${String(waitMinutes)} minutes for %s\\n' "$1"`,
  `  deadline=$(($(date +%s) + ${String(waitMinutes * 60)}))`,
  '  until "$2" "$3"; do',
  '    [ "$(date +%s)" -lt "$deadline" ] ||',
  '      stop "Gave up waiting for $1. The last response was:" "$(cat "$output")" \\',
  '        "To find the cause, run:" "$talosctl $3 service etcd" "$talosctl $3 dmesg"',
  "    sleep 5",
  "  done",
  "}",
];

/** Each function takes a node address. */
function etcdFunctions(): readonly string[] {
  const quickly = `${String(callSeconds)} talosctl --nodes "$1"`;
  return [
    `read_service() { request ${quickly} service etcd; }`,
    `has_state() { grep -q "^STATE *$1" "$output"; }`,
    "# While etcd is not running, this call lasts until its deadline.",
    `is_serving() { call ${quickly} etcd members; }`,
    "# True if etcd has no data and is waiting to be recovered or to join the cluster.",
    'is_waiting() { read_service "$1" && has_state Preparing; }',
    "# True if the node reports its etcd as unhealthy. False if the node is unreachable.",
    "is_lost() {",
    '  if [ "${ROLL_BACK:-}" = yes ] || is_waiting "$1"; then return 0; fi',
    '  if is_serving "$1"; then',
    '    stop "etcd is responding on $1: it is not lost, and this node was not wiped." \\',
    '      "If it was just recovered, pause upgrades and check the cluster:" "$pause" "$talosctl $1 health" \\',
    '      "If this script stopped before it had restarted the workers, also reboot them, one at a time:" "$reboot" \\',
    '      "To roll back to the snapshot anyway: ROLL_BACK=yes $self"',
    "  fi",
    `  read_service "$1" && grep '^HEALTH' "$output" | grep -qv OK`,
    "}",
    "# Since Talos 1.14 etcd may have its own volume, which then has a location. Talos refuses to wipe a volume that does not exist.",
    "read_labels() {",
    `  call ${quickly} get volumestatus ETCD -o yaml || ! is_temporary || return 1`,
    `  labels=${shellQuote(wipeEphemeralFlag)}`,
    `  if grep -q '^ *location: .' "$output"; then labels=${shellQuote(wipeEphemeralAndEtcdFlag)}; fi`,
    "}",
    "# Checks again on every attempt, because the network or other machines, and with them etcd, may have recovered.",
    "wipe() {",
    '  if is_waiting "$1"; then return 0; fi',
    `  is_lost "$1" && read_labels "$1" && request ${quickly} ${shellLine(...resetArguments)} "$labels" &&`,
    "    state='Control-plane nodes were wiped, and etcd is not recovered yet. It is safe to run this script again.'",
    "}",
    "# Talos checks the snapshot only after it has accepted the bootstrap.",
    "is_recovered() {",
    '  read_service "$1" || return 1',
    "  if has_state Failed; then are_workers_stale=; fail; fi",
    '  has_state Running && is_serving "$1"',
    "}",
  ];
}

/** Quotes a string as a single POSIX shell word. */
export function shellLine(...args: readonly string[]): string {
  return args.map(shellQuote).join(" ");
}

/** Replaces control characters, so that the text cannot escape a shell comment. */
export function inComment(text: string): string {
  return text.replace(/\p{Cc}+/gu, " ");
}
