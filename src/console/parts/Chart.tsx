import { Chart as Drawing, Filler, LinearScale, LineController, LineElement, PointElement, Tooltip } from "chart.js";
import { useEffect, useRef } from "preact/hooks";
import { isDark } from "../app/theme.ts";
import { minuteText } from "./moments.ts";

Drawing.register(Filler, LinearScale, LineController, LineElement, PointElement, Tooltip);

export interface ChartProps {
  /** The description for screen readers. */
  readonly name: string;
  /** x is the wall time; a null y is a gap. */
  readonly points: readonly { readonly x: number; readonly y: number | null }[];
  readonly fromMs: number;
  readonly untilMs: number;
  /** The top of the scale. */
  readonly most: number;
  readonly write: (value: number) => string;
}

const TICKS = 4;
/** A narrower chart has every second time, so that they do not run together. */
const ALL_TICKS_PIXELS = 320;

/** A value over time. This module is loaded with the first chart. */
export function View({ name, points, fromMs, untilMs, most, write }: ChartProps) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useEffect(() => {
    // A canvas cannot use the design tokens, so the style sheet gives them to its element.
    const {
      color,
      outlineColor: ink,
      borderColor: grid,
      textDecorationColor: fill,
    } = getComputedStyle(canvas.current!);
    const tickMs = (untilMs - fromMs) / TICKS;
    const quarters = Array.from({ length: TICKS }, (_, at) => ({
      value: (Math.floor(fromMs / tickMs) + at + 1) * tickMs,
    }));
    const line = { borderColor: color, backgroundColor: fill, borderWidth: 1.5, fill: true, pointHitRadius: 8 };
    const drawing = new Drawing(canvas.current!, {
      type: "line",
      data: { datasets: [{ ...line, data: [...points], pointRadius: points.length < 8 ? 1.5 : 0 }] },
      options: {
        animation: false,
        maintainAspectRatio: false,
        interaction: { mode: "nearest", axis: "x", intersect: false },
        scales: {
          x: {
            type: "linear",
            min: fromMs,
            max: untilMs,
            grid: { display: false },
            border: { color: grid },
            afterBuildTicks: (axis) =>
              void (axis.ticks = quarters.filter((_, at) => at % 2 === 0 || axis.chart.width >= ALL_TICKS_PIXELS)),
            ticks: { color: ink, maxRotation: 0, autoSkipPadding: 12, callback: (ms) => minuteText(Number(ms)) },
          },
          y: {
            min: 0,
            max: most,
            grid: { color: grid },
            border: { display: false },
            ticks: { color: ink, stepSize: most / 2, callback: (value) => write(Number(value)) },
          },
        },
        plugins: {
          tooltip: {
            displayColors: false,
            callbacks: { title: ([one]) => minuteText(one!.parsed.x!), label: ({ parsed }) => write(parsed.y!) },
          },
        },
      },
    });
    return () => drawing.destroy();
  }, [points, isDark.value]);
  return (
    <>
      <canvas ref={canvas} aria-hidden="true" />
      <span class="unseen">{name}</span>
    </>
  );
}
