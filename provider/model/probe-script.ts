// What a temporary pod runs to test its own network. The slim kubelet image has dash, coreutils, glibc and openssl.

/** One test, as an argument of the script. The script never evaluates it. */
export type ProbeCheck = `resolve=${string}` | `connect=${string}`;

/** `refused`: a host has rejected the connection. `error`: the tool has failed, which says nothing about the network. */
export const checkOutcomes = ["ok", "refused", "failed", "error"] as const;
export type CheckOutcome = (typeof checkOutcomes)[number];

/** The pod's search path adds the cluster's domain. */
export const serviceName = "kubernetes.default.svc";

export const resolveService: ProbeCheck = `resolve=${serviceName}`;

/** The kubelet gives every pod these variables, and expands them in its arguments. */
export const connectToService: ProbeCheck =
  "connect=[$(KUBERNETES_SERVICE_HOST)]:$(KUBERNETES_SERVICE_PORT)";

/** The brackets let openssl distinguish an IPv6 address from the port. */
export function connectTo(address: string, port: number): ProbeCheck {
  return `connect=[${address}]:${port}`;
}

/**
 * Takes the file for its results, and then the checks. It runs them at the same time, and writes `<index> <outcome>` for each.
 *
 * `getent ahosts` stops at the first search domain that has the name, whereas `hosts` would ask the upstream resolvers for
 * an IPv6 address. With `-state`, openssl reports the start of its handshake, so the peer need not speak TLS.
 */
export const probeScript = `exec >>"$1"
shift
attempt() {
  case $1 in
    resolve=*)
      RES_OPTIONS=timeout:1 timeout 3 getent ahosts -- "\${1#*=}" >/dev/null 2>&1
      case $? in 0) echo ok ;; 2 | 124) echo failed ;; *) echo error ;; esac ;;
    connect=*)
      output=$(timeout 3 openssl s_client -state -connect "\${1#*=}" 2>&1 </dev/null)
      case $?:$output in
        *SSL_connect:*) echo ok ;;
        *"Connection refused"*) echo refused ;;
        124:* | *connect:errno=*) echo failed ;;
        *) echo error ;;
      esac ;;
  esac
}
index=0
for check; do
  {
    outcome=$(attempt "$check")
    [ "$outcome" = failed ] && outcome=$(attempt "$check")
    echo "$index $outcome"
  } &
  index=$((index + 1))
done
wait
`;

/** The outcome of each of `count` checks. */
export function parseOutcomes(output: string, count: number): readonly CheckOutcome[] {
  const lines = output.split("\n");
  return Array.from(
    { length: count },
    (_, index) => checkOutcomes.find((each) => lines.includes(`${index} ${each}`)) ?? "error",
  );
}
