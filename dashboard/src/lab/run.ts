// The events of a recording, and what their vector clocks say. Nothing here draws or changes.
import { language } from "../i18n";
import type { Film } from "./result";
import { t } from "./zh";

export type RunEvent = {
  index: number;
  /** The time in microseconds. */
  at: number;
  /** The node from 1; 0 for an event of the whole simulation. */
  node: number;
  kind: string;
  /** The index of the message's type; -1 for none. */
  type: number;
  /** The number of the message; 0 for none. */
  message: number;
  peer: number;
  /** When the message was sent; -1 for none. */
  sent: number;
  text: string;
  /** Element `n - 1` counts the events of node `n` that happened before this one. Only events of a process have a clock. */
  clock?: number[];
};

/** A condition of a node that lasted for a while. */
export type Band = { node: number; sort: string; from: number; to: number; label: string };

export const sortNames = (): Record<string, string> => ({
  leads: t("believes that it leads"),
  down: t("down"),
  paused: t("paused"),
  slow: t("slow node or disk"),
  clock: t("faulty clock"),
  full: t("disk full"),
  apart: t("cut off from the majority"),
});

export function bandText({ sort, label }: Band): string {
  const term = /^leads in term (\d+)$/.exec(label)?.[1];
  if (term) return t("leads in term {term}", { term });
  return language.value === "en" ? label : (sortNames()[sort] ?? label);
}

/** What an event says, without its node. */
export const saying = (event: RunEvent) => event.text.split(": ").slice(1).join(": ");

/** The index of the first event at or after a time. */
export function firstAt(events: RunEvent[], time: number): number {
  let [low, high] = [0, events.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((events[middle]?.at ?? time) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class Run {
  readonly nodes: number[];
  readonly events: RunEvent[];
  readonly bands: Band[];
  /** The texts for the reader: what to look for, and then the paragraphs of a story. */
  readonly notes: RunEvent[];
  readonly violation?: RunEvent;
  /** The send and the arrivals of each message. */
  private readonly messages = new Map<number, RunEvent[]>();
  /** For each node, its events that have a clock. */
  private readonly clocked: RunEvent[][];

  constructor(readonly film: Film) {
    this.nodes = Array.from({ length: film.nodes }, (_, index) => index + 1);
    this.events = film.events.map(([at, node, kind, type, message, peer, sent, text, clock], index) => {
      return {
        index,
        at,
        node,
        kind: film.kinds[kind] ?? "",
        type,
        message,
        peer,
        sent,
        text,
        clock: Array.isArray(clock) ? clock : undefined,
      };
    });
    for (const event of this.events.filter(({ message, kind }) => message && kind !== "duplicate")) {
      const ends = this.messages.get(event.message) ?? [];
      // A loss does not name the type of its message.
      if (event.type < 0) event.type = ends[0]?.type ?? -1;
      ends.push(event);
      this.messages.set(event.message, ends);
    }
    this.bands = film.bands.map(([node, sort, from, to, label]) => ({ node, sort: film.sorts[sort] ?? "", from, to, label }));
    this.notes = this.events.filter(({ node, kind }) => !node && kind === "note");
    this.violation = this.events.find(({ kind }) => kind === "violation");
    this.clocked = this.nodes.map((node) => this.events.filter((event) => event.node === node && event.clock));
  }

  /** A time as text. */
  moment(micros: number, digits = 6): string {
    return this.film.steps ? t("step {number}", { number: Math.floor(micros / 1000) }) : `${(micros / 1e6).toFixed(digits)} s`;
  }

  ends(event: RunEvent): RunEvent[] {
    return this.messages.get(event.message) ?? [];
  }

  /** The event whose clock applies to this one: a lost or duplicated message has the clock of its sending. */
  withClock(event: RunEvent): RunEvent | undefined {
    return event.clock ? event : this.ends(event).find(({ kind }) => kind === "send");
  }

  /** Whether an event happened before the selected one, after it, or concurrently. */
  relation(selected: RunEvent, event: RunEvent): "past" | "future" | undefined {
    const source = this.withClock(selected);
    if (!source || !event.clock || event === selected) return undefined;
    const reaches = (first: RunEvent, second: RunEvent) => (first.clock?.[first.node - 1] ?? 0) <= (second.clock?.[first.node - 1] ?? 0);
    if (reaches(event, source)) return "past";
    return source === selected && reaches(source, event) ? "future" : undefined;
  }

  /** The last event of a node's process, up to a time. */
  latest(node: number, time: number): RunEvent | undefined {
    const events = this.clocked[node - 1] ?? [];
    return events[firstAt(events, time + 1) - 1];
  }

  /** The last event of `other` that `node` has heard of at a time, directly or through others. It is "earlier" if the page lacks it. */
  heard(node: number, other: number, time: number): RunEvent | "never" | "earlier" {
    const [known, events] = [this.latest(node, time)?.clock?.[other - 1], this.clocked[other - 1] ?? []];
    if (known === undefined) return this.film.note && this.film.from > 0 ? "earlier" : "never";
    return known === 0 ? "never" : (events[known - (events[0]?.clock?.[other - 1] ?? 0)] ?? "earlier");
  }

  /** The conditions of a node at a time. Those that last until the end include the end. */
  conditions(node: number, time: number): Band[] {
    return this.bands.filter((band) => band.node === node && band.from <= time && (time < band.to || band.to >= this.film.end));
  }
}
