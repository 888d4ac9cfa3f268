import { useMemo } from "preact/hooks";
import { roundedSize } from "../../model/text/sizes.ts";
import type { NodeUsage, UsageSample, UsageView } from "../../model/usage.ts";
import { lazily } from "../app/lazily.tsx";
import { useAnswer } from "../data/answers.ts";
import { nowOfCluster } from "../data/clock.ts";
import type { ChartProps } from "./Chart.tsx";
import { Meter, shareOf } from "./Meter.tsx";
import { Waiting } from "./Waiting.tsx";

const Chart = lazily<ChartProps>(() => import("./Chart.tsx"));
/** A graph has the shortest of these that holds its samples. A quarter of each is a round number of minutes. */
const SPANS_MS = [4, 8, 20, 60].map((minutes) => minutes * 60_000);
const MIB = 1024 ** 2;
/** Nodes take a sample every 15 seconds. */
export const USAGE_EVERY_MS = 7_500;

type Figure = Exclude<keyof UsageSample, "atMs" | "node">;

interface Graph {
  readonly title: string;
  readonly figure: Figure;
  readonly write: (value: number) => string;
  /** The capacity; null = a role has no limit. */
  readonly capacity: number | null;
  /** The least top of the scale, so that noise does not look like load. */
  readonly least: number;
  /** After the value. */
  readonly note: string;
}

function graphsOf({ processors, memoryBytes, diskBytes }: UsageView): Graph[] {
  const percent = (value: number): string => `${Number(((100 * value) / (processors ?? 1)).toFixed(1))} %`;
  const of = (bytes: number | null): string => (bytes === null ? "" : `of ${roundedSize(bytes)}`);
  const size = { write: roundedSize, least: MIB };
  const cores = processors === null ? "of one processor" : `of ${processors} processor${processors === 1 ? "" : "s"}`;
  const traffic = (value: number): string => `${roundedSize(value)}/s`;
  const space: Graph = {
    ...size,
    title: "Disk space",
    figure: "diskUsedBytes",
    capacity: diskBytes,
    note: of(diskBytes),
  };
  return [
    { title: "Processor", figure: "processors", write: percent, capacity: processors, least: 0.125, note: cores },
    { ...size, title: "Memory", figure: "memoryBytes", capacity: memoryBytes, note: of(memoryBytes) },
    ...(diskBytes === null ? [] : [space]),
    { ...size, title: "Disk traffic", figure: "diskBytesPerS", write: traffic, capacity: null, note: "" },
  ];
}

/** The sum over all nodes at each moment, with a gap where samples are missing. */
function pointsOf({ samples, stepMs }: UsageView, figure: Figure): ChartProps["points"] {
  const moments = [...Map.groupBy(samples, ({ atMs }) => atMs)];
  return moments.flatMap(([x, own], at) => {
    const values = own.flatMap((sample) => sample[figure] ?? []);
    const point = { x, y: values.length === 0 ? null : values.reduce((sum, one) => sum + one) };
    return at > 0 && x - moments[at - 1]![0] > 2 * stepMs ? [{ x: x - stepMs, y: null }, point] : [point];
  });
}

/** Processor, memory and disk of a node or a role: now, and over the last hour. */
export function Usage({ kind, name }: { readonly kind: "node" | "role"; readonly name: string }) {
  const answer = useAnswer(`${kind} usage`, name, { everyMs: USAGE_EVERY_MS });
  const usage = answer.value;
  if (usage === null) return answer.refusal === null ? <div class="graphs" /> : <Waiting of={answer} />;
  const missing = usage.missing.length > 0 && <p class="quiet">No figures from {usage.missing.join(", ")}.</p>;
  if (usage.samples.length === 0 && missing !== false) return missing;
  return (
    <>
      <div class="graphs">
        {graphsOf(usage).map((graph) => (
          <GraphCard key={graph.figure} graph={graph} usage={usage} />
        ))}
      </div>
      {missing}
    </>
  );
}

function GraphCard({ graph, usage }: { readonly graph: Graph; readonly usage: UsageView }) {
  const { title, figure, write, capacity, least, note } = graph;
  const points = useMemo(() => pointsOf(usage, figure), [usage]);
  const untilMs = nowOfCluster();
  const spanMs = SPANS_MS.find((span) => span >= untilMs - (points[0]?.x ?? untilMs)) ?? SPANS_MS.at(-1)!;
  const last = points.at(-1);
  const now = last !== undefined && untilMs - last.x <= 3 * usage.stepMs ? last.y : null;
  const peak = Math.max(0, ...points.map(({ y }) => y ?? 0));
  const most = capacity ?? 2 ** Math.ceil(Math.log2(Math.max(least, peak)));
  const name = `The highest value of the last hour was ${write(peak)}.`;
  return (
    <section class="card graph">
      <h2>{title}</h2>
      <p class="quiet">
        {now === null ? (
          "Not measured now"
        ) : (
          <>
            <strong>{write(now)}</strong> {note}
          </>
        )}
      </p>
      <div class="drawing">
        <Chart name={name} points={points} fromMs={untilMs - spanMs} untilMs={untilMs} most={most} write={write} />
      </div>
    </section>
  );
}

/** The figures of a node that lists show. */
export const NODE_FIGURES = [
  { title: "Processor", of: (one?: NodeUsage) => shareOf(one?.latest?.processors, one?.processors) },
  { title: "Memory", of: (one?: NodeUsage) => shareOf(one?.latest?.memoryBytes, one?.memoryBytes) },
  { title: "Disk", of: (one?: NodeUsage) => shareOf(one?.latest?.diskUsedBytes, one?.diskBytes) },
] as const;

export function NodeMeters({ usage }: { readonly usage: NodeUsage | undefined }) {
  if (!usage?.latest) return null;
  return (
    <dl class="node-meters">
      {NODE_FIGURES.map(({ title, of }) => (
        <div key={title}>
          <dt>{title}</dt>
          <dd>
            <Meter name={`${title} of ${usage.node}`} fraction={of(usage)} />
          </dd>
        </div>
      ))}
    </dl>
  );
}
