import koffi from "koffi";

/** Functions that C calls. */

export type DescriptorWatch = ReturnType<typeof koffi.node.poll>;

/** An exception that leaves such a function would kill the process with SIGSEGV, so it is thrown again outside. */
export function guarded<Values extends unknown[]>(callback: (...values: Values) => void): (...values: Values) => void {
  return (...values) => {
    try {
      callback(...values);
    } catch (error) {
      setImmediate(() => {
        throw error;
      });
    }
  };
}

/** Calls back for as long as a descriptor has one of the events. It must be closed before its thread exits. */
export function watchDescriptor(
  descriptor: number,
  events: { readonly readable: true; readonly disconnect?: true },
  onEvent: () => void,
): DescriptorWatch {
  return koffi.node.poll(
    descriptor,
    events,
    guarded(() => {
      // Node does not know of this call. Promises that it settles would wait for the next timer, or for ever.
      setImmediate(() => undefined);
      onEvent();
    }),
  );
}
