// The heat map: time runs to the right, keys run down, and a brighter cell had more requests.
import { useState } from "preact/hooks";
import { parse, show } from "../api/bytes";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { type HeatMapResponse, type HeatMapRow, Monitor } from "../gen/quorate/v1/monitor_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, here, link, route } from "../route";
import { clock, rate } from "../ui/format";
import { KeyspacePicker } from "../ui/keyspace-picker";
import { Bar, Card, Choice, Loaded, Page, Search, Table, useWidth } from "../ui/parts";

const COLUMNS = 60;

/** The lightness of the scale grows evenly, so the scale needs no sense of colour. */
const color = (share: number) => `oklch(${0.3 + 0.64 * share} ${0.11 + 0.06 * share} ${290 - 190 * share})`;

/** The longest text with which all keys of a row begin. */
function commonPrefix({ first, last }: HeatMapRow): string {
  const length = first.findIndex((byte, index) => byte !== last[index]);
  return show(length < 0 ? first : first.slice(0, length));
}

const range = ({ first, last }: HeatMapRow) => (show(first) === show(last) ? show(first) : `${show(first)} … ${show(last)}`);

function Cells({ map, rates }: { map: HeatMapResponse; rates: number[][] }) {
  const [[box, width], [cursor, setCursor]] = [useWidth(), useState<[number, number]>()];
  const [left, height] = [Math.min(230, 0.32 * width), Math.max(12, Math.min(30, Math.floor(520 / rates.length)))];
  const [cell, most, bottom] = [(width - left) / COLUMNS, Math.max(0.1, ...rates.flat()), height * rates.length];
  const clamp = (value: number, end: number) => Math.max(0, Math.min(end - 1, Math.floor(value)));
  const move = (row: number, column: number) => setCursor([clamp(row, rates.length), clamp(column, COLUMNS)]);
  const [row, column] = [clamp(cursor?.[0] ?? 0, rates.length), cursor?.[1] ?? COLUMNS - 1];
  const chosen = map.rows[row];
  const zoom = () => chosen && go(here({ prefix: commonPrefix(chosen) }));
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === "Enter") zoom();
    const [down, right] = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }[event.key] ?? [];
    if (down === undefined || right === undefined) return;
    event.preventDefault();
    move(row + down, column + right);
  };
  const onPointerMove = (event: PointerEvent) => {
    const { top = 0, left: start = 0 } = box.current?.getBoundingClientRect() ?? {};
    move((event.clientY - top) / height, (event.clientX - start - left) / cell);
  };
  const time = (at: number) => map.time + at * map.stepSeconds;
  const label = (key: Uint8Array) => (show(key).length > left / 7 ? `…${show(key).slice(2 - Math.floor(left / 7))}` : show(key));
  const reading = chosen
    ? `${range(chosen)}, ${clock(time(column))}: ${t("{rate} per second", { rate: rate(rates[row]?.[column] ?? 0) })}`
    : "";
  return (
    <div class="chart">
      <div
        ref={box}
        role="slider"
        tabIndex={0}
        aria-label={t("Heat map; the arrow keys choose a cell, Enter zooms in")}
        aria-valuenow={row}
        aria-valuetext={reading}
        onKeyDown={onKeyDown}
        onPointerMove={onPointerMove}
        onClick={zoom}
      >
        <svg class="drawing" height={bottom + 20} aria-hidden="true" shape-rendering="crispEdges">
          {width > 0 && <rect x={left} width={width - left} height={bottom} fill="#14111f" />}
          {map.rows.map((it, y) => (
            <g key={y}>
              <text class="mono" x={left - 6} y={(y + 0.5) * height + 4} text-anchor="end">
                {label(it.first)}
              </text>
              {rates[y]?.map(
                (value, x) =>
                  value > 0 && (
                    <rect
                      key={x}
                      x={left + x * cell}
                      y={y * height}
                      width={cell + 0.5}
                      height={height}
                      fill={color(Math.sqrt(value / most))}
                    />
                  ),
              )}
            </g>
          ))}
          {[0, 20, 40].map((at) => (
            <text key={at} x={left + at * cell} y={bottom + 15}>
              {clock(time(at), "short")}
            </text>
          ))}
          <text x={width} y={bottom + 15} text-anchor="end">
            {t("now")}
          </text>
          {cursor && (
            <rect x={left + column * cell} y={row * height} width={cell} height={height} fill="none" stroke="#fff" stroke-width="2" />
          )}
        </svg>
      </div>
      <p class="legend">
        <span>
          0 <span class="scale" style={{ background: `linear-gradient(to right, ${[0, 0.25, 0.5, 0.75, 1].map(color)})` }} />{" "}
          {t("{rate} per second", { rate: rate(most) })}
        </span>
        {cursor && <bdi class="mono">{reading}</bdi>}
      </p>
    </div>
  );
}

export function HeatMap() {
  const [keyspace, { prefix = "", of = "", step = "" }] = [chosenKeyspace(), route.value.parameters];
  const query = useQuery(
    () => call(Monitor.method.heatMap, { keyspace, prefix: parse(prefix), stepSeconds: step ? 60 : 10 }),
    [keyspace, prefix, step],
    10_000,
  );
  const actions = (
    <>
      <KeyspacePicker />
      <Choice
        label={t("Requests")}
        value={of}
        options={[
          ["", t("All")],
          ["reads", t("Reads")],
          ["writes", t("Writes")],
        ]}
        onChange={(of) => go(here({ of }))}
      />
      <Choice
        label={t("Time span")}
        value={step}
        options={[
          ["", t("10 min")],
          ["60", t("1 hour")],
        ]}
        onChange={(step) => go(here({ step }))}
      />
    </>
  );
  return (
    <Page title={t("Heat map")} about={t("Which keys were used when, estimated from samples. Click a row to zoom in.")} actions={actions}>
      <Search label={t("Prefix")} value={prefix} onSearch={(text) => go(here({ prefix: text }))} />
      <Loaded query={query}>
        {(map) => {
          if (map.rows.length === 0) return <p class="card empty">{t("No requests were sampled here in this time.")}</p>;
          const requests = ({ reads, writes }: HeatMapRow, at: number) =>
            (of === "writes" ? 0 : (reads[at] ?? 0)) + (of === "reads" ? 0 : (writes[at] ?? 0));
          const rates = map.rows.map((row) => row.reads.map((_, at) => requests(row, at) / map.stepSeconds));
          const totals = map.rows.map((row, at) => ({ row, total: rates[at]?.reduce((sum, value) => sum + value) ?? 0 }));
          const all = totals.reduce((sum, { total }) => sum + total, 0);
          return (
            <>
              <div class="card">
                <Cells map={map} rates={rates} />
              </div>
              <Card title={t("The busiest ranges")}>
                <Table
                  rows={totals.sort((a, b) => b.total - a.total).slice(0, 5)}
                  columns={[
                    [
                      t("Keys"),
                      ({ row }) => (
                        <a href={link("keys", { keyspace, prefix: commonPrefix(row) })}>
                          <bdi class="mono">{range(row)}</bdi>
                        </a>
                      ),
                    ],
                    [t("Share"), ({ total }) => <Bar value={total} of={all}>{`${rate((100 * total) / (all || 1))} %`}</Bar>],
                  ]}
                />
              </Card>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}
