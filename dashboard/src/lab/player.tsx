// A recording with its controls: the slider over time, the diagram, and the panels.
import type { ComponentChildren as Children } from "preact";
import { useEffect } from "preact/hooks";
import { Button } from "../ui/parts";
import { Diagram } from "./canvas";
import { roundStep } from "./diagram";
import { Details, Filters, Knowledge, Legend } from "./panels";
import type { View } from "./view";
import { t } from "./zh";

function Controls({ view }: { view: View }) {
  const [{ run }, { film }, { time, isPlaying, speed }] = [view, view.run, view.state.value];
  useEffect(() => {
    let [frame, last] = [0, performance.now()];
    const tick = () => {
      // A hidden page gets no frames. The limit keeps the slider from jumping afterwards.
      if (view.now.isPlaying) view.advance(Math.min(performance.now() - last, 200));
      [frame, last] = [requestAnimationFrame(tick), performance.now()];
    };
    if (isPlaying) tick();
    return () => cancelAnimationFrame(frame);
  }, [isPlaying]);
  const step = film.steps ? 1000 : roundStep((film.to - film.from) / 2000);
  const range = { step, min: Math.floor(film.from / step) * step, max: Math.ceil(film.to / step) * step };
  const speedText = (it: number) => (film.steps ? t("{count} steps/s", { count: it * 1000 }) : it < 1 ? `1/${1 / it} ×` : `${it} ×`);
  return (
    <div class="lab-controls">
      <Button kind="primary" onClick={() => view.togglePlay()}>
        {isPlaying ? t("Pause") : t("Play")}
      </Button>
      <select aria-label={t("Speed")} value={speed} onChange={(event) => view.set({ speed: Number(event.currentTarget.value) })}>
        {(film.steps ? [0.001, 0.003, 0.01, 0.1] : [0.001, 0.01, 0.1, 1, 10]).map((it) => (
          <option key={it} value={it}>
            {speedText(it)}
          </option>
        ))}
      </select>
      <input
        type="range"
        {...range}
        value={time >= film.to ? range.max : time}
        aria-label={t("Time")}
        aria-valuetext={run.moment(time)}
        onInput={(event) => view.seek(Number(event.currentTarget.value))}
      />
      <span class="mono lab-time">{run.moment(time)}</span>
      <div class="actions">
        <Button label={t("Zoom in")} onClick={() => view.zoom(0.6)}>
          +
        </Button>
        <Button label={t("Zoom out")} onClick={() => view.zoom(1 / 0.6)}>
          −
        </Button>
        <Button onClick={() => view.fit()}>{t("All")}</Button>
        {run.violation && (
          <Button kind="danger" onClick={() => view.showViolation()}>
            {t("Violation")}
          </Button>
        )}
      </div>
    </div>
  );
}

/** The children are the texts about the recording. */
export function Player({ view, children }: { view: View; children: Children }) {
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the keys come from the controls inside.
    <div class="stack" onKeyDown={view.onKey}>
      <div class="card lab-player">
        <Controls view={view} />
        <Diagram view={view} />
      </div>
      <div class="lab-columns">
        <Knowledge view={view} />
        <Details view={view} />
        <div class="stack">
          {children}
          <Legend run={view.run} />
        </div>
        <Filters view={view} />
      </div>
    </div>
  );
}
