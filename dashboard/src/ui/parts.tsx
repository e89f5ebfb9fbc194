// The small components that all pages use. They put users' text into text nodes only.
import type { ComponentChildren as Children, RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { show } from "../api/bytes";
import type { Query } from "../api/hooks";
import { t } from "../i18n/zh";

export function Page({ title, about, actions, children }: { title: Children; about?: Children; actions?: Children; children: Children }) {
  return (
    <>
      <header class="page-head">
        <div>
          <h1>{title}</h1>
          {about && <p class="muted">{about}</p>}
        </div>
        <div class="actions">{actions}</div>
      </header>
      {children}
    </>
  );
}

export function Card({ title, actions, children }: { title: Children; actions?: Children; children: Children }) {
  return (
    <section class="card">
      <header>
        <h2>{title}</h2>
        {actions && <div class="actions">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

type ButtonProps = { onClick: () => void; kind?: "primary" | "danger"; disabled?: boolean; label?: string; children: Children };

/** A button. `label` replaces its text for screen readers. */
export function Button({ onClick, kind, disabled, label, children }: ButtonProps) {
  return (
    <button type="button" class={kind} disabled={disabled} aria-label={label} onClick={() => onClick()}>
      {children}
    </button>
  );
}

export type Tone = "good" | "warn" | "bad" | "info" | "plain";
const SYMBOLS: Record<Tone, string> = { good: "✓", warn: "▲", bad: "✕", info: "★", plain: "" };

/** A state. It has a symbol and a text, so that nobody depends on its colour. */
export function Badge({ tone = "plain", children }: { tone?: Tone; children: Children }) {
  return (
    <span class={`badge ${tone}`}>
      {SYMBOLS[tone] && <span aria-hidden="true">{SYMBOLS[tone]}</span>}
      {children}
    </span>
  );
}

/** Bytes or text of a user, on one line and cut after `most` characters. */
export function Text({ of, most = 300 }: { of: Uint8Array | string; most?: number }) {
  const text = show(of.slice(0, 4 * most + 4));
  if (text === "") return null;
  return <bdi class={text.length <= 16 ? "mono short" : "mono"}>{text.length > most ? `${text.slice(0, most)}…` : text}</bdi>;
}

export function Problem({ error }: { error?: Error }) {
  if (!error) return null;
  return (
    <p class="notice bad" role="alert">
      {error.message}
    </p>
  );
}

/** Shows the data of a query, its error, or that it is loading. */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (data: T) => Children }) {
  return (
    <>
      <Problem error={query.error} />
      {query.data !== undefined ? children(query.data) : !query.error && <p class="empty loading">{t("Loading…")}</p>}
    </>
  );
}

/** A column: its heading, its cell, and its style. */
export type Column<Row> = [string, (row: Row) => Children, ("number" | "buttons")?];
type TableProps<Row> = {
  rows: Row[];
  columns: Column<Row>[];
  empty?: Children;
  isChosen?: (row: Row) => boolean;
  /** Identifies a row, so that the focus never moves to the button of another row. */
  id?: (row: Row) => unknown;
};

/** A table. On a narrow screen each row of a wide table becomes a list of labelled values. */
export function Table<Row>({ rows, columns, empty, isChosen, id }: TableProps<Row>) {
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <table class={columns.length > 3 ? "wide" : undefined}>
      <thead>
        <tr>
          {columns.map(([heading, , style]) => (
            <th key={heading} scope="col" class={style}>
              <span class={style === "buttons" ? "unseen" : undefined}>{heading}</span>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={id ? String(id(row)) : index} class={isChosen?.(row) ? "chosen" : undefined}>
            {columns.map(([heading, cell, style]) => (
              <td key={heading} class={style} data-label={heading}>
                <div>{cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Labelled values. Those that are false are left out. */
export function Facts({ facts }: { facts: ([string, Children] | false)[] }) {
  return (
    <dl class="facts">
      {facts.map(
        (fact) =>
          fact && (
            <div key={fact[0]}>
              <dt>{fact[0]}</dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

type ChoiceProps<T> = { label: string; value: T; options: [T, string][]; onChange: (value: T) => void };

/** A choice among a few values, as a row of buttons. */
export function Choice<T>({ label, value, options, onChange }: ChoiceProps<T>) {
  return (
    <fieldset class="choice" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={text} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {text}
        </button>
      ))}
    </fieldset>
  );
}

/** A share as a bar, beside its text. */
export function Bar({ value, of, children }: { value: number | bigint; of: number | bigint; children: Children }) {
  return (
    <span class="bar">
      <span class="track">
        <span style={{ width: `${Math.min(100, (100 * Number(value)) / (Number(of) || 1))}%` }} />
      </span>
      {children}
    </span>
  );
}

/** A search field that reports its text on Enter. The key `/` moves the focus to it. */
export function Search({ label, value, onSearch }: { label: string; value: string; onSearch: (text: string) => void }) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (input.current) input.current.value = value;
  }, [value]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    onSearch(input.current?.value ?? "");
  };
  return (
    <form class="search" onSubmit={submit}>
      <input type="search" class="mono" aria-label={label} placeholder={label} ref={input} spellcheck={false} />
      <button type="submit">{t("Show")}</button>
    </form>
  );
}

/** The width of an element, for drawings that fill it. */
export function useWidth(): [RefObject<HTMLDivElement | null>, number] {
  const [element, [width, setWidth]] = [useRef<HTMLDivElement>(null), useState(0)];
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (element.current) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return [element, width];
}
