// A line chart over time. The pointer and the arrow keys read its values.
import { useState } from "preact/hooks";
import { t } from "../i18n/zh";
import { clock } from "./format";
import { useWidth } from "./parts";

/** A line has its own dash pattern besides its colour. An undefined value is a gap. */
export type Series = { name: string; color: number; dash?: string; values: (number | undefined)[] };
type Props = {
  label: string;
  times: number[];
  series: Series[];
  marks: { time: number; text: string }[];
  format: (value: number) => string;
};

const [HEIGHT, LEFT, TOP, BOTTOM] = [190, 56, 18, 22];

/** A round distance between grid lines, of which four cover `most`. */
function gridStep(most: number): number {
  const magnitude = 10 ** Math.floor(Math.log10(most / 4));
  return magnitude * ([1, 2, 2.5, 5].find((factor) => 4 * factor * magnitude >= most) ?? 10);
}

export function Chart({ label, times, series, marks, format }: Props) {
  const [box, width] = useWidth();
  const [cursor, setCursor] = useState<number>();
  const [first = 0, last = 1] = [times[0], times.at(-1)];
  const step = gridStep(Math.max(4, ...series.flatMap(({ values }) => values.map((value) => value ?? 0))));
  const x = (time: number) => LEFT + ((time - first) / (last - first || 1)) * (width - LEFT - 4);
  const y = (value: number) => TOP + (1 - value / (4 * step)) * (HEIGHT - TOP - BOTTOM);
  const path = (values: Series["values"]) =>
    values
      .map((value, i) =>
        value === undefined ? "" : `${values[i - 1] === undefined ? "M" : "L"}${x(times[i] ?? 0).toFixed(1)} ${y(value).toFixed(1)}h0`,
      )
      .join("");
  const tick = [15, 30, 60, 120, 600, 1200].find((seconds) => x(first + seconds) - LEFT > 80) ?? 1800;
  const index = Math.min(cursor ?? times.length, times.length - 1);
  const move = (to: number) => setCursor(Math.max(0, Math.min(times.length - 1, Math.round(to))));
  const onKeyDown = (event: KeyboardEvent) => {
    const distance = { ArrowLeft: -1, ArrowRight: 1, PageUp: -30, PageDown: 30, Home: -times.length, End: times.length }[event.key];
    if (distance === undefined) return;
    event.preventDefault();
    move(index + distance);
  };
  const read = ({ values }: Series) => (values[index] === undefined ? "–" : format(values[index]));
  return (
    <div class="chart">
      <div
        ref={box}
        role="slider"
        tabIndex={0}
        aria-label={t("{chart}; the arrow keys choose a time", { chart: label })}
        aria-valuemin={0}
        aria-valuemax={Math.max(0, times.length - 1)}
        aria-valuenow={Math.max(0, index)}
        aria-valuetext={`${clock(times[index] ?? 0)}: ${series.map((line) => `${line.name} ${read(line)}`).join(", ")}`}
        onKeyDown={onKeyDown}
        onBlur={() => setCursor(undefined)}
        onPointerLeave={() => setCursor(undefined)}
        onPointerMove={(event) =>
          move(((event.clientX - event.currentTarget.getBoundingClientRect().left - LEFT) / (width - LEFT)) * times.length)
        }
      >
        <svg class="drawing" height={HEIGHT} aria-hidden="true">
          {[0, 1, 2, 3, 4].map((n) => (
            <g key={n}>
              <path class="grid" d={`M${LEFT} ${y(n * step)}H${width}`} />
              <text x={LEFT - 6} y={y(n * step) + 4} text-anchor="end">
                {n === 0 ? 0 : format(n * step)}
              </text>
            </g>
          ))}
          {times
            .filter((time) => time % tick === 0 && x(time) < width - 26)
            .map((time) => (
              <text key={time} x={x(time)} y={HEIGHT - 4} text-anchor="middle">
                {clock(time, tick < 60 ? "medium" : "short")}
              </text>
            ))}
          {marks
            .filter(({ time }) => time >= first)
            .map(({ time, text }, n) => (
              <g key={time}>
                <path class="mark" d={`M${x(Math.min(time, last))} 2V${y(0)}`} />
                <text x={x(Math.min(time, last)) - 4} y={11 + 13 * (n % 3)} text-anchor="end">
                  {text}
                </text>
              </g>
            ))}
          {series.map((line) => (
            <path key={line.name} class="line" d={path(line.values)} stroke={`var(--series-${line.color})`} stroke-dasharray={line.dash} />
          ))}
          {cursor !== undefined && <path class="cursor" d={`M${x(times[index] ?? 0)} ${TOP}V${y(0)}`} />}
        </svg>
      </div>
      <p class="legend fixed">
        {series.map((line) => (
          <span key={line.name}>
            <svg width="20" height="8" aria-hidden="true">
              <path class="line" d="M1 4H19" stroke={`var(--series-${line.color})`} stroke-dasharray={line.dash} />
            </svg>
            {line.name} <b>{read(line)}</b>
          </span>
        ))}
        {cursor !== undefined && <span>{clock(times[index] ?? 0)}</span>}
      </p>
    </div>
  );
}
