import { isPortError } from "../ports";
import { freeLease, type LeaseKey, type Leases, withAnnotations } from "../ports/leases";

/** One annotation of the Lease. Both methods throw PortError. */
export interface LeaseAnnotation {
  read(): Promise<string | undefined>;
  /** An empty text clears it. */
  write(text: string): Promise<void>;
}

const attempts = 3;

/** Its writes do not affect the Lease's holder. */
export function leaseAnnotation(
  leases: Leases,
  { namespace, name }: LeaseKey,
  annotation: string,
): LeaseAnnotation {
  const key = { namespace, name };
  const writeOnce = async (text: string): Promise<void> => {
    const lease = await leases.read(key);
    if ((lease?.annotations[annotation] ?? "") === text) return;
    const annotations = { [annotation]: text };
    if (lease === undefined) await leases.create({ ...key, ...freeLease, annotations });
    else await leases.replace(withAnnotations(lease, annotations));
  };
  return {
    read: async () => (await leases.read(key))?.annotations[annotation],
    write: async (text) => {
      for (let attempt = 1; ; attempt += 1) {
        try {
          return await writeOnce(text);
        } catch (error) {
          if (!isPortError(error, "conflict") || attempt === attempts) throw error;
        }
      }
    },
  };
}
