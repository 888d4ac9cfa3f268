import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";

/** A component with a large library, which is loaded when it is first shown. */
export function lazily<Props extends object>(
  load: () => Promise<{ readonly View: ComponentType<Props> }>,
): ComponentType<Props> {
  let loaded: ComponentType<Props> | null = null;
  function Loading(props: Props) {
    const [, redraw] = useState(0);
    const [problem, setProblem] = useState<string | null>(null);
    useEffect(() => {
      if (loaded !== null) return;
      load().then(
        ({ View }) => {
          loaded = View;
          redraw(1);
        },
        // After an update of the node, its files have other names.
        () => setProblem("This could not be loaded. Reload the page to try again."),
      );
    }, []);
    if (loaded !== null) {
      const View = loaded;
      return <View {...props} />;
    }
    return <p class="quiet">{problem ?? "Loading…"}</p>;
  }
  return Loading;
}
