// The panels below the diagram: what each node knows, the selected event, the filters and the legend.
import { useComputed } from "@preact/signals";
import { useMemo } from "preact/hooks";
import { Badge, Button, Card, Facts, type Tone } from "../ui/parts";
import { useCanvas } from "./canvas";
import { kindColor, type Pen, typeColor } from "./pen";
import { bandText, type Run, type RunEvent, sortNames } from "./run";
import type { Filter, View } from "./view";
import { t } from "./zh";

const TONES: Record<string, Tone> = { leads: "info", down: "bad", apart: "bad" };

function Heard({ run, node, other, time }: { run: Run; node: number; other: number; time: number }) {
  if (node === other) return <td class="muted">–</td>;
  const [heard, { from, to }] = [run.heard(node, other, time), run.film];
  const age = heard === run.latest(other, time) ? 0 : time - (typeof heard === "string" ? from : heard.at);
  const shade = `${Math.round(40 * Math.min(1, age / ((to - from) / 6 || 1)))}%`;
  const text = heard === "never" ? t("nothing") : heard === "earlier" ? `< ${run.moment(from, 3)}` : run.moment(heard.at, 3);
  return <td style={{ "--shade": shade }}>{text}</td>;
}

/** For the time of the slider: the condition of each node, and how recent its knowledge of each other node is. */
export function Knowledge({ view }: { view: View }) {
  const [{ run, nodes }, { time }, title] = [view, view.state.value, t("Who knew what when")];
  return (
    <Card title={title} actions={<span class="mono">{run.moment(time, 3)}</span>}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the table. */}
      <section class="lab-scroll" tabIndex={0} aria-label={title}>
        <table class="lab-knowledge">
          <thead>
            <tr>
              <th scope="col">{t("Node")}</th>
              {nodes.map((other) => (
                <th key={other} scope="col">
                  {t("of n{other}", { other })}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <tr key={node}>
                <th scope="row">
                  <Button label={t("n{node}: mark what it knows", { node })} onClick={() => view.select(run.latest(node, time))}>
                    n{node}
                  </Button>
                  {run.conditions(node, time).map((band) => (
                    <Badge key={band.sort} tone={TONES[band.sort] ?? "warn"}>
                      {band.sort === "apart" ? t("cut off") : bandText(band)}
                    </Badge>
                  ))}
                </th>
                {nodes.map((other) => (
                  <Heard key={other} run={run} node={node} other={other} time={time} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
      <p class="caption">
        {t("A row says up to which moment its node has heard of each other node, directly or through others. Old knowledge is shaded.")}
      </p>
    </Card>
  );
}

function Selected({ view, event }: { view: View; event: RunEvent }) {
  const { run } = view;
  const count = (relation: string) => run.events.filter((other) => run.relation(event, other) === relation).length;
  return (
    <>
      <p class="mono" lang="en">
        {event.text}
      </p>
      <Facts
        facts={[
          [t("Time"), run.moment(event.at)],
          event.node > 0 && [t("Node"), `n${event.node}`],
          [t("Kind"), event.kind],
          event.message > 0 && [t("Message"), `#${event.message}`],
          event.sent >= 0 && [t("Sent"), run.moment(event.sent)],
          !!event.clock && [t("Vector clock"), `[${event.clock.join(", ")}]`],
          !!run.withClock(event) && [t("Events before it (blue)"), count("past")],
          !!run.withClock(event) && [t("Events after it (orange)"), count("future")],
        ]}
      />
    </>
  );
}

export function Details({ view }: { view: View }) {
  const selected = useComputed(() => view.state.value.selected).value;
  return (
    <Card title={t("Event")}>
      <div class="lab-event" aria-live="polite">
        {selected ? (
          <Selected view={view} event={selected} />
        ) : (
          <p class="muted">{t("Click an event, or press n, to see what led to it and what it led to.")}</p>
        )}
      </div>
      <div class="actions">
        <Button onClick={() => view.step(-1, "node")}>{t("Previous")}</Button>
        <Button onClick={() => view.step(1, "node")}>{t("Next")}</Button>
        <Button onClick={() => view.selectOtherEnd()} disabled={!selected?.message}>
          {t("Other end")}
        </Button>
        <Button onClick={() => view.select()} disabled={!selected}>
          {t("Clear")}
        </Button>
      </div>
    </Card>
  );
}

/** A checkbox for each node, type of message or kind of event, with the number of its events. */
function Checkboxes({ view, filter, title }: { view: View; filter: Filter; title: string }) {
  const [{ run }, hidden] = [view, useComputed(() => view.state.value.hidden[filter]).value];
  const entries = useMemo(() => {
    const keys = { nodes: run.nodes, types: [...run.film.types.keys()], kinds: run.film.kinds }[filter];
    const field = ({ nodes: "node", types: "type", kinds: "kind" } as const)[filter];
    const counts = new Map<number | string, number>(keys.map((key) => [key, 0]));
    for (const event of run.events) if (counts.has(event[field])) counts.set(event[field], (counts.get(event[field]) ?? 0) + 1);
    return [...counts].filter(([, count]) => count > 0 || filter === "nodes");
  }, [run]);
  const hide = (keys: (number | string)[]) => view.set({ hidden: { ...view.now.hidden, [filter]: new Set(keys) } });
  return (
    <fieldset class="lab-checkboxes">
      <legend class="caption">{title}</legend>
      {entries.map(([key, count]) => (
        <label key={key}>
          <input
            type="checkbox"
            checked={!hidden.has(key)}
            onChange={() => hide(hidden.has(key) ? [...hidden].filter((other) => other !== key) : [...hidden, key])}
          />
          {filter === "types" && <span class="lab-swatch" style={{ background: `var(--${typeColor(Number(key))})` }} />}
          {{ nodes: `n${key}`, types: run.film.types[Number(key)], kinds: key }[filter]}
          <small>{count}</small>
        </label>
      ))}
      <Button onClick={() => hide(hidden.size > 0 ? [] : entries.map(([key]) => key))}>
        {hidden.size > 0 ? t("Show all") : t("Hide all")}
      </Button>
    </fieldset>
  );
}

export function Filters({ view }: { view: View }) {
  const label = t("Only events that contain this text");
  return (
    <Card title={t("Filters")}>
      <input type="search" aria-label={label} placeholder={label} onInput={(event) => view.set({ words: event.currentTarget.value })} />
      <Checkboxes view={view} filter="types" title={t("Messages")} />
      <Checkboxes view={view} filter="nodes" title={t("Nodes")} />
      <Checkboxes view={view} filter="kinds" title={t("Kinds of events")} />
    </Card>
  );
}

function Sample({ text, draw }: { text: string; draw: (pen: Pen) => void }) {
  return (
    <li>
      <canvas ref={useCanvas(draw, [])} />
      {text}
    </li>
  );
}

/** The meaning of the bands and symbols that occur in the recording, and the keys. */
export function Legend({ run }: { run: Run }) {
  const kinds = useMemo(() => new Set(run.events.map(({ kind }) => kind)), [run]);
  const symbols = Object.entries({
    role: t("becomes leader (small: follower)"),
    crash: t("crash"),
    restart: t("restart"),
    commit: t("first to know of a commit"),
    apply: t("applied"),
    install: t("installed a snapshot"),
    call: t("request of a client"),
    return: t("answer (red: failed or unknown)"),
    note: t("disk write, or event for the host"),
    clock: t("clock fault"),
    disk: t("disk fault"),
  }).filter(([kind]) => kinds.has(kind));
  const keys = [
    ["← →", t("move")],
    ["+ -", t("zoom")],
    ["0", t("show all")],
    [t("Space"), t("play")],
    ["n p", t("next, previous event of the node")],
    ["] [", t("next, previous event")],
    ["m", t("other end of the message")],
    ["v", t("violation")],
    ["Esc", t("clear")],
  ];
  const message = (pen: Pen) => {
    pen.use("series-0").line(2, 2, 22, 14);
    pen.arrowhead(2, 2, 22, 14);
  };
  const loss = (pen: Pen) => {
    pen.use("series-4", 1, 1.3).line(2, 2, 14, 10, [4, 3]);
    pen.cross(16, 11, 3.5);
  };
  return (
    <Card title={t("Legend and keys")}>
      <ul class="lab-legend">
        <Sample text={t("message, coloured by its type")} draw={message} />
        <Sample text={t("lost message")} draw={loss} />
        {Object.entries(sortNames()).map(
          ([sort, text]) =>
            run.bands.some((band) => band.sort === sort) && <Sample key={sort} text={text} draw={(pen) => pen.band(sort, 1, 2, 22, 12)} />,
        )}
        {symbols.map(([kind, text]) => {
          const event = { kind, text: " hears Ok " };
          return <Sample key={`symbol ${kind}`} text={text} draw={(pen) => pen.use(kindColor(event)).symbol(event, 12, 8)} />;
        })}
      </ul>
      <p class="caption">{t("When the diagram has the focus, the mouse wheel zooms and these keys work:")}</p>
      <ul class="lab-legend">
        {keys.map(([names = "", text]) => (
          <li key={names}>
            {names.split(" ").map((name) => (
              <kbd key={name}>{name}</kbd>
            ))}
            {text}
          </li>
        ))}
      </ul>
    </Card>
  );
}
