// The verdict on a history, with its evidence and its picture.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { show, showLines } from "../api/bytes";
import { count } from "../ui/format";
import { Badge, Button, Card, Choice, Facts, Table, Text } from "../ui/parts";
import type { Check, Cycles, Timeline } from "./result";
import { t } from "./zh";

const [LANE, LEFT, GAP] = [36, 90, 12];

type Bar = Timeline["operations"][number] & { number: number; left: number; right: number; top: number };

/** Places the operations by the order of their events and not by time, so that every bar has room for its label. */
function layout({ operations, key }: Timeline, onlyEvidence: boolean) {
  const bars: Bar[] = operations
    .map((it, number) => ({ ...it, label: key ? it.label.replace(` ${key}`, "") : it.label, number, left: 0, right: 0, top: 0 }))
    .filter((it) => !onlyEvidence || it.core);
  const lanes = new Map([...new Set(bars.map(({ process }) => process))].map((process, lane) => [process, lane * LANE]));
  const edges = bars.flatMap((bar) => [[bar.start, bar, false] as const, [bar.end ?? Number.MAX_VALUE, bar, true] as const]);
  let x = LEFT;
  for (const [, bar, isEnd] of edges.sort((a, b) => a[0] - b[0])) {
    x = isEnd ? Math.max(x + GAP, bar.left + Math.min(bar.label.length, 40) * 7.6 + 22) : x + GAP;
    Object.assign(bar, isEnd ? { right: x } : { left: x, top: (lanes.get(bar.process) ?? 0) + 5 });
  }
  return { bars, lanes, width: x + GAP, height: lanes.size * LANE + 4 };
}

/** The points at which the operations of an order take effect: each inside its bar, and not left of the one before. */
function points(order: Bar[]): [number, number][] {
  const latest = order.map(({ right }) => right - 2);
  for (let step = order.length - 2; step >= 0; step--) latest[step] = Math.min(...latest.slice(step, step + 2));
  let x = 0;
  return order.map((bar, step) => {
    x = Math.min(Math.max(x, bar.left) + 6, latest[step] ?? x);
    return [x, bar.top + 26];
  });
}

function Operations({ timeline }: { timeline: Timeline }) {
  const { operations, sequences, hidden } = timeline;
  const hasEvidence = operations.some(({ core }) => core);
  const [[onlyEvidence, setOnlyEvidence], [chosen, choose]] = [useState(hasEvidence && operations.length > 400), useState(0)];
  const [{ bars, lanes, width, height }, sequence] = [layout(timeline, onlyEvidence), sequences[chosen]];
  const [states, byNumber] = [
    new Map(sequence?.steps.map(([number, state]) => [number, state])),
    new Map(bars.map((bar) => [bar.number, bar])),
  ];
  const line = points([...states.keys()].flatMap((number) => byNumber.get(number) ?? []));
  const sheet = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const [last, box] = [bars.findLast(({ core }) => core), sheet.current];
    if (last && box) box.scrollTo(last.right + 2 * GAP - box.clientWidth, last.top - box.clientHeight / 2);
  }, [onlyEvidence]);
  const options: [boolean, string][] = [
    [false, t("All operations")],
    [true, t("Only the evidence")],
  ];
  const actions = (
    <>
      {hasEvidence && <Choice label={t("Show")} value={onlyEvidence} options={options} onChange={setOnlyEvidence} />}
      {sequences.length > 1 && (
        <Button onClick={() => choose((chosen + 1) % sequences.length)}>
          {t("Next order ({number} of {count})", { number: chosen + 1, count: sequences.length })}
        </Button>
      )}
    </>
  );
  return (
    <Card title={timeline.key ? t("Operations on key {key}", { key: show(timeline.key) }) : t("Operations")} actions={actions}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the picture. */}
      <section ref={sheet} class="lab-scroll lab-timeline" tabIndex={0} aria-label={t("Operations")}>
        <div style={{ width: `${width}px`, height: `${height}px` }}>
          {[...lanes].map(([process, top]) => (
            <div key={process} class="lab-lane" style={{ top: `${top}px` }}>
              <span>{t("process {process}", { process })}</span>
            </div>
          ))}
          {bars.map((bar) => (
            <div
              key={bar.number}
              class={`lab-operation mono ${bar.core ? "bad" : states.has(bar.number) ? "info" : ""} ${bar.end === null ? "open" : ""}`}
              style={{ left: `${bar.left}px`, top: `${bar.top}px`, width: `${bar.right - bar.left}px` }}
              title={`${bar.line}: ${bar.label}${states.has(bar.number) ? `\n${t("State afterwards:")} ${states.get(bar.number)}` : ""}`}
            >
              {show(bar.label)}
            </div>
          ))}
          <svg width={width} height={height} aria-hidden="true">
            <polyline points={line.join(" ")} />
            <path d={line.map((point) => `M${point}h0`).join("")} />
          </svg>
        </div>
      </section>
      <p class="caption">
        {t("A bar lasts from a request to its answer. A dashed bar has an unknown outcome.")}{" "}
        {hasEvidence && t("The bars with a thick border are the evidence.")}{" "}
        {sequence?.left === 0 && t("The line is an order that explains every answer.")}
        {!!sequence?.left &&
          t("The line is one of the longest valid orders. Operations that do not fit into it: {count}.", { count: sequence.left })}{" "}
        {hidden > 0 && t("{count} more operations are not shown.", { count: count(hidden) })}
      </p>
    </Card>
  );
}

/** A cycle of dependencies, as a ring of transactions. */
function Ring({ cycle: [anomaly, steps] }: { cycle: Cycles["cycles"][number] }) {
  const radius = 44 + 12 * steps.length;
  const at = (step: number, distance = radius) => {
    const angle = (step / steps.length - 0.25) * 2 * Math.PI;
    return { x: distance * Math.cos(angle), y: distance * Math.sin(angle) };
  };
  // The part of a step that a transaction's circle covers.
  const [covered, size] = [(23 * steps.length) / (2 * Math.PI * radius), 2 * radius + 110];
  return (
    <figure class="lab-ring">
      <svg
        width={size}
        viewBox={`${-size / 2} ${-radius - 30} ${size} ${2 * radius + 60}`}
        role="img"
        aria-label={steps.map(([txn, kind]) => `T${txn} ${kind}`).join(" ")}
      >
        {steps.map(([txn, kind], step) => {
          const [from, to, middle] = [at(step + covered), at(step + 1 - covered), at(step)];
          return (
            <g key={txn}>
              <path d={`M${from.x} ${from.y}A${radius} ${radius} 0 0 1 ${to.x} ${to.y}`} />
              <path
                d="M-8 -4L0 0L-8 4"
                transform={`translate(${to.x} ${to.y}) rotate(${((step + 1 - covered) / steps.length) * 360 - 4})`}
              />
              <circle cx={middle.x} cy={middle.y} r={20} />
              <text {...middle}>T{txn}</text>
              <text {...at(step + 0.5, radius + 10 + 3.5 * kind.length)}>{kind}</text>
            </g>
          );
        })}
      </svg>
      <figcaption>{anomaly}</figcaption>
    </figure>
  );
}

function Verdict({ verdict }: { verdict: string }) {
  if (verdict === "yes") return <Badge tone="good">{t("kept")}</Badge>;
  return verdict === "no" ? <Badge tone="bad">{t("broken")}</Badge> : <Badge tone="warn">{t("not decided")}</Badge>;
}

export function History({ check }: { check: Check }) {
  const { picture, evidence, claims } = check;
  return (
    <>
      {picture && "operations" in picture && <Operations timeline={picture} />}
      {evidence && (
        <Card title={t("Evidence")}>
          {picture && "cycles" in picture && picture.cycles.length > 0 && (
            <div class="actions">
              {picture.cycles.map((cycle, index) => (
                <Ring key={index} cycle={cycle} />
              ))}
            </div>
          )}
          <pre lang="en">{showLines(evidence.join("\n"))}</pre>
        </Card>
      )}
      {claims && (
        <Card title={t("Claimed levels")}>
          <Table
            rows={claims}
            columns={[
              [t("Keyspace"), (claim) => <Text of={claim.keyspace} />],
              [t("Level"), (claim) => claim.level],
              [t("Reads"), (claim) => count(claim.reads), "number"],
              [t("Writes"), (claim) => count(claim.writes), "number"],
              [t("Verdict"), (claim) => <Verdict verdict={claim.verdict} />],
            ]}
          />
        </Card>
      )}
      <Card title={t("What was checked")}>
        <p lang="en">{check.about}</p>
        <Facts
          facts={[
            [t("Model"), check.model],
            !!check.level && [t("Isolation level"), check.level],
            !!check.initial && [t("Initial value"), show(check.initial)],
            ...Object.entries(check.figures).map(([name, figure]): [string, string] => [name, count(figure)]),
          ]}
        />
      </Card>
    </>
  );
}
