import * as pulumi from "@pulumi/pulumi";

export interface Registered {
  readonly type: string;
  readonly name: string;
  readonly inputs: Record<string, unknown>;
}

/** The outputs of a referenced stack, and which of them are secret. */
export interface ReferredStack {
  readonly outputs: Record<string, unknown>;
  readonly secretOutputNames: readonly string[];
}

/** Mocks the engine and records the registered resources. Secrets stay wrapped. */
export function recordResources(
  stack: ReferredStack = { outputs: {}, secretOutputNames: [] },
  live: Record<string, unknown> = {},
  { isPreview = false } = {},
): Registered[] {
  const registered: Registered[] = [];
  void pulumi.runtime.setMocks(
    {
      newResource: ({ type, name, inputs }) => {
        registered.push({ type, name, inputs: inputs as Record<string, unknown> });
        if (type === "pulumi:pulumi:StackReference") {
          return { id: name, state: { ...(inputs as object), ...stack } };
        }
        return { id: name, state: { ...(inputs as object), ...live } };
      },
      call: ({ inputs }) => inputs as Record<string, unknown>,
    },
    undefined,
    undefined,
    isPreview,
  );
  return registered;
}

/** The value of an output. */
export function valueOf<T>(output: pulumi.Output<T>): Promise<T> {
  return new Promise((resolve) => {
    output.apply(resolve);
  });
}
