import type { AskedChange } from "../../../model/asked.ts";
import { momentText } from "../../parts/moments.ts";

interface Props {
  readonly changes: readonly (AskedChange & { readonly id: string; readonly wallTimeMs: number })[];
  readonly fromMs: number;
  readonly untilMs: number;
}

/** When each person was at work: a lane for each, with a dot for a change and a cross for one that was refused. */
export function People({ changes, fromMs, untilMs }: Props) {
  const placeOf = (atMs: number): string => `${2 + (96 * (atMs - fromMs)) / (untilMs - fromMs)}%`;
  return (
    <>
      <p class="quiet">
        From {momentText(fromMs)} to {momentText(untilMs)}: ● done, ✕ refused.
      </p>
      <dl class="pairs people">
        {[...Map.groupBy(changes, ({ who }) => who)].map(([who, own]) => (
          <div key={who}>
            <dt>{who}</dt>
            <dd>
              <svg aria-label={`Changes by ${who}: ${own.length}`}>
                {own.map(({ id, wallTimeMs, what, refusal }) => (
                  <text key={id} x={placeOf(wallTimeMs)} y="70%" class={refusal === null ? "good" : "bad"}>
                    <title>{`${momentText(wallTimeMs)}: ${what}`}</title>
                    {refusal === null ? "●" : "✕"}
                  </text>
                ))}
              </svg>
            </dd>
          </div>
        ))}
      </dl>
    </>
  );
}
