// A result of the laboratory. The dashboard and the single file both show it with this component.
import "./report.css";
import { useEffect, useMemo } from "preact/hooks";
import { show, showLines } from "../api/bytes";
import { count } from "../ui/format";
import { Badge, Button, Card, Table } from "../ui/parts";
import { History } from "./history";
import { Player } from "./player";
import type { Result, Scenario } from "./result";
import { Run, saying } from "./run";
import { translated } from "./scenarios";
import { type Place, View } from "./view";
import { t } from "./zh";

export const titleOf = ({ scenario, title }: Result) => (scenario ? translated(scenario).title : show(title));

function Verdict({ result: { check }, run }: { result: Result; run?: Run }) {
  const notice = (tone: string, heading: string, text?: string | null) => (
    <p class={`notice ${tone}`} role="status">
      <strong>{heading}</strong> {text && showLines(text)}
    </p>
  );
  if (check?.verdict === "yes")
    return notice(
      "good",
      `✓ ${t("The history keeps the promise of the model {model}.", { model: check.model })}`,
      check.level && t("Isolation level: {level}.", { level: check.level }),
    );
  if (check?.verdict === "no") return notice("bad", `✕ ${t("Broken: {property}.", { property: check.property ?? "" })}`, check.summary);
  if (check) return notice("warn", `▲ ${t("Not decided:")}`, check.reason);
  if (!run) return null;
  const { violation, steps, nodes, total, trace, end } = run.film;
  if (violation) {
    const heading = t("Broken at {time}: {property}.", { time: run.moment(violation.at), property: violation.property });
    return notice("bad", `✕ ${heading}`, t("{detail}. The promise: {promise}.", violation));
  }
  const heading = steps
    ? t("Everything happened as described.")
    : t("Every promise was kept for {seconds} virtual seconds.", { seconds: (end / 1e6).toFixed(3) });
  return notice("good", `✓ ${heading}`, t("{nodes} nodes, {events} events, trace {trace}", { nodes, events: count(total), trace }));
}

/** What to look for, and what was seen. The paragraphs of a story have buttons that show their part of the diagram. */
function Explanation({ scenario, view }: { scenario?: Scenario | null; view?: View }) {
  const notes = view?.run.notes.map(saying) ?? [];
  const [about, isStory] = [scenario ? translated(scenario).about : notes[0], notes.length > 1];
  const findings = scenario?.seen ?? notes.slice(1).map((note) => [note, ""] as const);
  if (!about) return null;
  return (
    <Card title={t("What happens")}>
      <p class="lab-about">{about}</p>
      {scenario?.table && (
        <Table
          rows={scenario.table.rows}
          columns={scenario.table.columns.map((heading, column) => [heading || t("Case"), (row: string[]) => row[column]])}
        />
      )}
      <ul class="lab-findings">
        {findings.map(([what, evidence], index) => (
          <li key={what}>
            {evidence === null ? (
              <Badge tone="bad">{t("not seen")}</Badge>
            ) : isStory ? (
              <Button onClick={() => view?.showPart(index + 1)}>{t("Part {number}", { number: index + 1 })}</Button>
            ) : (
              <Badge tone="good">{t("seen")}</Badge>
            )}
            <p lang="en">
              {what}
              <small>{evidence}</small>
            </p>
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** `place` is the view that the URL names, and `urlOf` makes the URL for another view. The URL follows the view. */
export function Report({ result, place, urlOf }: { result: Result; place: Place; urlOf: (place: Place) => string }) {
  const view = useMemo(() => result.film && new View(new Run(result.film)), [result]);
  useEffect(() => {
    if (!view) return;
    view.place = place;
    let [timer, hash, written] = [0, location.hash, urlOf(view.place)];
    const write = () => {
      // If the fragment has changed otherwise, the reader is on the way to another page.
      if (location.hash !== hash || written === urlOf(view.place)) return;
      written = urlOf(view.place);
      history.replaceState(null, "", written);
      hash = location.hash;
    };
    const stop = view.state.subscribe(() => {
      clearTimeout(timer);
      timer = window.setTimeout(write, 200);
    });
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [view, place]);
  const explanation = <Explanation scenario={result.scenario} view={view} />;
  return (
    <div class="stack">
      <Verdict result={result} run={view?.run} />
      {result.film?.note && (
        <p class="notice warn" lang="en">
          {result.film.note}
        </p>
      )}
      {result.check && <History key={result} check={result.check} />}
      {view ? (
        <Player key={view} view={view}>
          {explanation}
        </Player>
      ) : (
        explanation
      )}
    </div>
  );
}
