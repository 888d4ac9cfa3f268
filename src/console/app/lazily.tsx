import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { LazyView, PageProps } from "./page.ts";

/** A view that is loaded when it is shown first: `View: lazily(() => import("./view.tsx"))`. */
export function lazily(load: () => Promise<{ readonly View: ComponentType<PageProps> }>): LazyView {
  let loaded: ComponentType<PageProps> | null = null;
  function Lazy(props: PageProps) {
    const [, redraw] = useState(0);
    const [problem, setProblem] = useState<string | null>(null);
    useEffect(() => {
      if (loaded !== null) return;
      load().then(
        ({ View }) => {
          loaded = View;
          redraw(1);
        },
        // After an update of the node its files have other names.
        () => setProblem("This page could not be loaded. Reload to try again."),
      );
    }, []);
    if (loaded !== null) {
      const View = loaded;
      return <View {...props} />;
    }
    return <p class="quiet">{problem ?? "Loading…"}</p>;
  }
  return Object.assign(Lazy, { preload: () => void load().catch(() => undefined) });
}
