import { Component } from "preact";
import type { ComponentChildren, ComponentType } from "preact";

/**
 * A part that is drawn again only when one of its properties is another one. Preact's `memo` comes with all of
 * preact/compat, which changes what `onChange` means.
 */
export function unlessUnchanged<Props extends object>(draw: (props: Props) => ComponentChildren): ComponentType<Props> {
  return class extends Component<Props> {
    override shouldComponentUpdate(next: Props): boolean {
      for (const name in next) if (next[name] !== (this.props as Props)[name]) return true;
      return false;
    }

    render(props: Props): ComponentChildren {
      return draw(props);
    }
  };
}
